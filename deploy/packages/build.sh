#!/usr/bin/env bash
# Builds the packages for Debian and Red Hat from the programs in dist, and the checksums of all files there. make dist calls it.
#
#   deploy/packages/build.sh NFPM VERSION ARCH...
set -euo pipefail
cd "$(dirname "$0")/../.."

nfpm=$1 version=$2
shift 2

# A program for this machine writes the manual pages and the completions.
mkdir -p dist/share
native=dist/ringraft-$(go env GOHOSTOS)-$(go env GOHOSTARCH)
if [ -f "$native" ]; then
	cp "$native" dist/share/ringraft
else
	go build -o dist/share/ringraft ./cmd/ringraft
fi
dist/share/ringraft man dist/share/man
gzip -9n dist/share/man/*
for shell in bash zsh fish; do
	dist/share/ringraft completion "$shell" >"dist/share/$shell"
done

for arch; do
	for kind in deb rpm; do
		VERSION=$version ARCH=$arch PROGRAM=dist/ringraft-linux-$arch \
			go run "$nfpm" package --config deploy/packages/nfpm.yaml --packager "$kind" --target dist
	done
done
rm -r dist/share
cp LICENSE NOTICE THIRD_PARTY_LICENSES dist # for the bare programs
cd dist
sums=$(sha256sum -- *)
echo "$sums" >SHA256SUMS
