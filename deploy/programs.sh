#!/usr/bin/env bash
# Builds the program for some platforms into dist. make programs calls it.
#
#   deploy/programs.sh "OS/ARCH..." PROGRAM BUILD_FLAG...
#
# Unless PROGRAM is empty, that file is taken instead. It must be for the only platform.
set -euo pipefail
cd "$(dirname "$0")/.."

read -ra platforms <<<"$1"
given=$2
shift 2
mkdir -p dist
for platform in "${platforms[@]}"; do
	os=${platform%/*}
	arch=${platform#*/}
	program=dist/ringraft-$os-$arch
	echo "$program"
	if [ -z "$given" ]; then
		CGO_ENABLED=0 GOOS=$os GOARCH=$arch go build "$@" -ldflags=-s -o "$program" ./cmd/ringraft
	elif [ "$(go version -m "$given" | grep -cwE "GOOS=$os|GOARCH=$arch")" = 2 ]; then
		[ "$given" -ef "$program" ] || install "$given" "$program"
	else
		echo "$given is no program for $platform: set PLATFORMS to its platform" >&2
		exit 1
	fi
done
