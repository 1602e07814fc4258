#!/usr/bin/env bash
# run.sh COMMAND... runs a command in the rig. It has kubectl and helm, and reaches pods and Services by name.
set -euo pipefail
# shellcheck source=integration/kubernetes/rig/lib.sh
. "$(dirname "$0")/lib.sh"

pid=$(first_process) || fail "the rig is down: start it with $rig/up.sh"
exec nsenter --target "$pid" --net --mount --pid --uts --ipc --cgroup --wdns="$PWD" "$@"
