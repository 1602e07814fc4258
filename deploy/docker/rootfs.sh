#!/usr/bin/env bash
# rootfs.sh ARCH DIR fills a new directory with the image's Debian system. The Dockerfile adds Ringraft.
# It unpacks packages and runs none of their programs, so it needs neither root nor an emulator for ARCH.
# See docs/decisions/0114-releases.md.
set -euo pipefail
umask 022
export LC_ALL=C

suite=trixie
# Health checks need a shell and redis-cli. Valkey's client has the BSD license. Derived images need apt.
packages=('?essential' '?priority(required)' apt ca-certificates valkey-tools)
keyring=/usr/share/keyrings/debian-archive-keyring.gpg

if ! command -v apt-get >/dev/null || [ ! -e $keyring ]; then
	echo "the image needs apt-get and the package debian-archive-keyring: install them, or use docker build" >&2
	exit 1
fi
arch=$1
mkdir "$2"
cd "$2"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# download uses the machine's apt with its proxy, but not its state or hooks.
download() {
	mkdir -p etc/apt/sources.list.d "$work"/{lists,archives}/partial "$work/preferences.d"
	touch "$work/status"
	cat >etc/apt/sources.list.d/debian.sources <<-END
		Types: deb
		URIs: http://deb.debian.org/debian
		Suites: $suite $suite-updates
		Components: main
		Signed-By: $keyring

		Types: deb
		URIs: http://deb.debian.org/debian-security
		Suites: $suite-security
		Components: main
		Signed-By: $keyring
	END
	cat >"$work/apt.conf" <<-END
		#clear APT;
		#clear DPkg;
		APT { Architecture "$arch"; Architectures { "$arch"; }; Install-Recommends "false"; };
		Acquire::Languages "none";
		Dir { State "$work"; State::status "$work/status"; Cache "$work"; };
		Dir::Etc { SourceList "/dev/null"; SourceParts "$PWD/etc/apt/sources.list.d"; };
		Dir::Etc { Preferences "/dev/null"; PreferencesParts "$work/preferences.d"; };
	END
	apt-get -qq -c "$work/apt.conf" update --error-on=any
	apt-get -qq -c "$work/apt.conf" install --download-only "${packages[@]}"
}

# unpack also records the package in dpkg's database, for apt, the SBOM and vulnerability scanners.
unpack() {
	local deb=$1 name
	name=$(dpkg-deb --field "$deb" Package)
	if [ "$(dpkg-deb --field "$deb" Multi-Arch)" = same ]; then
		name+=:$arch
	fi
	dpkg-deb --fsys-tarfile "$deb" | tar -xvp --no-same-owner --keep-directory-symlink --quoting-style=literal |
		sed 's|^\.||; s|/$||; s|^$|/.|' >"var/lib/dpkg/info/$name.list"
	dpkg-deb --ctrl-tarfile "$deb" | tar -x --no-same-owner -C var/lib/dpkg/info --wildcards --exclude ./control --transform "s|^\./|$name.|" './?*'
	{
		dpkg-deb --field "$deb"
		echo "Status: install ok installed"
		if [ -s "var/lib/dpkg/info/$name.conffiles" ]; then
			echo Conffiles:
			sed -n 's|^/||p' "var/lib/dpkg/info/$name.conffiles" | xargs -r md5sum | sed -E 's|(\w+)  (.*)| /\2 \1|'
		fi
		echo
	} >>var/lib/dpkg/status
}

# configure takes the place of the packages' installation scripts.
configure() {
	echo 1 >var/lib/dpkg/info/format
	cp usr/share/base-passwd/passwd.master etc/passwd
	cp usr/share/base-passwd/group.master etc/group
	cp usr/share/base-files/profile usr/share/libc-bin/nsswitch.conf etc
	mkdir -p mnt opt srv run/lock usr/local/{bin,sbin,share/ca-certificates}
	rm -df var/run var/lock
	ln -s /run var/run
	ln -s /run/lock var/lock
	ln -s mawk usr/bin/awk
	ln -s which.debianutils usr/bin/which
	local phase
	for phase in account auth password session session-noninteractive; do # for su and runuser
		echo "${phase%-*} required pam_unix.so" >etc/pam.d/common-$phase
	done
	# For relays to webhooks, NATS and Kafka over TLS.
	awk 1 usr/share/ca-certificates/mozilla/*.crt >etc/ssl/certs/ca-certificates.crt
	find usr/share/ca-certificates -name '*.crt' -printf '%P\n' | sort >etc/ca-certificates.conf
}

trim() {
	rm -rf usr/share/{info,locale,man}/*
	find usr/share/doc -type f ! -name copyright -delete
	# All files of the image belong to root, so these bits would grant more than in Debian.
	find . -type f -perm /6000 -exec chmod ug-s {} +
}

# The user redis has the id that it has in Redis's image. Any user may create the data directory in /data.
prepare_for_ringraft() {
	echo 'redis:*:999:999::/home/redis:/bin/sh' >>etc/passwd
	echo 'redis:*:999:' >>etc/group
	mkdir -m 1777 data
	ln -s /usr/bin/valkey-cli usr/local/bin/redis-cli
	ln -s /ringraft usr/local/bin/ringraft
	ln -s docker-entrypoint.sh usr/local/bin/redis-server
	ln -s docker-entrypoint.sh usr/local/bin/valkey-server
}

download
mkdir -p var/lib/dpkg/info
for deb in "$work"/archives/*.deb; do
	unpack "$deb"
done
configure
trim
prepare_for_ringraft
