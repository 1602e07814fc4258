#!/usr/bin/env bash
# pack.sh NAME:TAG [PROGRAM] prints the archive of a BusyBox image. Without a program it sleeps, as the sandbox of a pod.
# With one, it stands in for the image of a release that only Docker can build.
set -euo pipefail
# shellcheck source=integration/kubernetes/rig/lib.sh
. "$(dirname "$0")/lib.sh"

name=${1:?usage: pack.sh NAME:TAG [PROGRAM]}
program=${2:-}
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

install -D "$tools/debian/bin/busybox" "$work/root/bin/busybox"
entrypoint='["/bin/busybox", "sleep", "inf"]'
if [ -n "$program" ]; then
	entrypoint='["/bin/ringraft"]'
	install "$program" "$work/root/bin/ringraft"
	for applet in sh rm; do # the chart's Jobs use them
		ln -s busybox "$work/root/bin/$applet"
	done
	for library in $(ldd "$program" 2>/dev/null | grep -o '/[^ ]*'); do
		install -D "$library" "$work/root$library"
	done
fi

cd "$work"
tar -C root -cf layer.tar .
cat >config.json <<END
{"architecture": "$(dpkg --print-architecture)", "os": "linux",
	"config": {"Entrypoint": $entrypoint, "User": "65532:65532", "Env": ["PATH=/bin"]},
	"rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -d' ' -f1)"]}}
END
printf '[{"Config": "config.json", "RepoTags": ["%s"], "Layers": ["layer.tar"]}]' "$name" >manifest.json
tar -c manifest.json config.json layer.tar
