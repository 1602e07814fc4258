#!/usr/bin/env bash
# power.sh on|off machine-N starts a machine, or cuts its power. N is a digit.
set -euo pipefail
# shellcheck source=integration/kubernetes/rig/lib.sh
. "$(dirname "$0")/lib.sh"

[[ $* =~ ^(on|off)\ machine-[1-9]$ ]] || fail "usage: power.sh on|off machine-N"
require_rig
name=$2
number=${name#machine-}
dir=$state/$name

power_on() {
	local cgroup
	mkdir -p "$dir"/{lib,log,cni}
	ip netns add "$name"
	ip link add "$name" type veth peer eth0 address "02:00:00:00:00:0$number" netns "$name"
	ip link set "$name" master lan up
	ip route replace "10.244.$number.0/24" via "10.200.0.1$number"
	for cgroup in /sys/fs/cgroup/*; do
		join_cgroup "$cgroup/$name"
	done
	setsid nsenter --net="/run/netns/$name" unshare --mount --pid --uts --ipc --cgroup --fork --kill-child --mount-proc \
		"$rig/machine.sh" "$name" </dev/null >>"$state/log/$name.log" 2>&1 &
	echo $! >"$dir/pid"
}

power_off() {
	ip link delete "$name" # first, so that no peer gets a FIN or a reset
	kill -KILL "$(cat "$dir/pid")"
	rm "$dir/pid"
	ip netns delete "$name"
}

case $1 in
on) power_on ;;
off) power_off ;;
esac
