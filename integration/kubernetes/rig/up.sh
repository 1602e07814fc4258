#!/usr/bin/env bash
# Starts an empty Kubernetes cluster of three machines.
set -euo pipefail
# shellcheck source=integration/kubernetes/rig/lib.sh
. "$(dirname "$0")/lib.sh"

if first_process >/dev/null; then
	fail "the rig is up already: end it with $rig/down.sh"
fi
"$rig/check.sh"
"$rig/tools.sh"
"$rig/down.sh" # a rig that was killed has left its cgroups
rm -rf "$state"
mkdir -p "$state/log"
chmod 700 "$state"
"$rig/pack.sh" sandbox:rig >"$state/sandbox.tar"

trap '"$rig/down.sh"' EXIT
setsid "$rig/hub.sh" </dev/null >"$state/log/hub.log" 2>&1 &
await 300 test -e "$state/ready"
for number in 1 2 3; do
	"$rig/run.sh" "$rig/power.sh" on "machine-$number"
done
await 300 "$rig/run.sh" kubectl wait --for condition=Ready node/machine-{1,2,3}
trap - EXIT
