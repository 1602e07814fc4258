#!/usr/bin/env bash
# Fails with the reason if this host cannot run the rig.
set -euo pipefail
# shellcheck source=integration/kubernetes/rig/lib.sh
. "$(dirname "$0")/lib.sh"

[ "$(uname)" = Linux ] || fail "the rig needs Linux"
[ "$(id -u)" -eq 0 ] || fail "the rig needs root"
for program in micromamba apt-get dpkg openssl ip pgrep sysctl unshare nsenter; do
	command -v "$program" >/dev/null || fail "the rig needs the program $program"
done
grep -qs '^12\.' /etc/debian_version || fail "the rig needs the packages of Debian 12"
grep -q :memory: /proc/self/cgroup || fail "the rig needs cgroup v1"
for dir in $(cgroups); do
	[ -w "$dir" ] || fail "the rig needs to create a cgroup in $dir"
done
unshare --net --mount --pid --uts --ipc --cgroup --fork --mount-proc true 2>/dev/null || fail "the rig needs to create namespaces"
for type in bridge veth; do
	unshare --net ip link add type "$type" 2>/dev/null || fail "the rig needs links of the type $type in the kernel"
done
grep -qw overlay /proc/filesystems || fail "the rig needs overlayfs in the kernel"
[ -e /proc/net/ip_tables_names ] || fail "the rig needs legacy iptables in the kernel"
