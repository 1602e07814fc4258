# Packages for Debian and Red Hat. make dist calls nfpm with VERSION, ARCH and PROGRAM.
name: ringraft
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: database
maintainer: The Ringraft developers <ringraft@users.noreply.github.com>
description: |
  A Redis-compatible cache that loses no acknowledged write when a node dies.
license: Apache-2.0
contents:
  - src: ${PROGRAM}
    expand: true
    dst: /usr/bin/ringraft
  - src: deploy/packages/ringraft.service
    dst: /usr/lib/systemd/system/ringraft.service
  - src: deploy/packages/sysusers.conf
    dst: /usr/lib/sysusers.d/ringraft.conf
  - src: deploy/packages/ringraft.env
    dst: /etc/ringraft/ringraft.env
    type: config|noreplace
    file_info:
      mode: 0640
  - src: deploy/packages/credentials.env
    dst: /etc/ringraft/credentials.env
    type: config|noreplace
    file_info:
      mode: 0600
  - src: dist/share/man/*
    dst: /usr/share/man/man1/
  - src: dist/share/bash
    dst: /usr/share/bash-completion/completions/ringraft
  - src: dist/share/zsh
    dst: /usr/share/zsh/vendor-completions/_ringraft
    packager: deb
  - src: dist/share/zsh
    dst: /usr/share/zsh/site-functions/_ringraft
    packager: rpm
  - src: dist/share/fish
    dst: /usr/share/fish/vendor_completions.d/ringraft.fish
  - src: NOTICE
    dst: /usr/share/doc/ringraft/NOTICE
  - src: THIRD_PARTY_LICENSES
    dst: /usr/share/doc/ringraft/THIRD_PARTY_LICENSES
  - src: LICENSE
    dst: /usr/share/doc/ringraft/copyright
scripts:
  preinstall: deploy/packages/installing.sh
  postinstall: deploy/packages/installed.sh
  preremove: deploy/packages/remove.sh
