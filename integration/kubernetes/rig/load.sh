#!/usr/bin/env bash
# load.sh ARCHIVE gives an image to all machines that are on. It replaces an image of the same name.
set -euo pipefail
# shellcheck source=integration/kubernetes/rig/lib.sh
. "$(dirname "$0")/lib.sh"

archive=${1:?usage: load.sh ARCHIVE}
require_rig
for pid in "$state"/machine-*/pid; do
	ctr --address "/proc/$(cat "$pid")/root/run/containerd/containerd.sock" --namespace k8s.io images import "$archive"
done
