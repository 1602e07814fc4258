# shellcheck shell=bash disable=SC2034
# The settings and functions that the rig's scripts share. docs/internals/kubernetes.md describes the rig.

rig=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/ringraft
kubernetes_version=1.34
tools=$cache/kubernetes-$kubernetes_version # kept between runs
state=$cache/kubernetes-rig                 # emptied by up.sh

# The address of the control plane and DNS. Machine N has 10.200.0.1N, and its pods have 10.244.N.0/24.
hub=10.200.0.1

export KUBECONFIG=$state/kubeconfig
export KUBECACHEDIR=$state/kubectl
export PATH=$tools/bin:$tools/debian/usr/bin:$tools/conda/bin:$PATH

fail() {
	echo "$*" >&2
	exit 1
}

# start NAME COMMAND... runs a daemon, with its log in $state/log.
start() { "${@:2}" >>"$state/log/$1.log" 2>&1 & }

# await SECONDS COMMAND... repeats a command until it succeeds.
await() {
	local deadline=$((SECONDS + $1))
	until "${@:2}" >/dev/null 2>&1; do
		((SECONDS < deadline)) || fail "no success within $1 s: ${*:2}; the logs are in $state/log"
		sleep 1
	done
}

# first_process prints the id of the rig's first process, and fails if the rig is down.
first_process() {
	local parent
	parent=$(cat "$state/pid" 2>/dev/null) || return 1
	grep -qsa rig/hub.sh "/proc/$parent/cmdline" || return 1
	pgrep -P "$parent"
}

# require_rig keeps a script from changing the host's network or mounts.
require_rig() { [ -e /run/ringraft-rig ] || fail "call $0 through run.sh"; }

# reap_orphans is the last job of the first process in a PID namespace. It never returns.
reap_orphans() {
	while true; do
		sleep 3600 &
		wait $!
	done
}

# cgroups prints the directory of this process's cgroup in each hierarchy of cgroup v1.
cgroups() { awk -F: '$2 != "" { sub(/^name=/, "", $2); print "/sys/fs/cgroup/" $2 $3 }' /proc/self/cgroup; }

# join_cgroup DIR creates a cgroup, and moves this shell into it.
join_cgroup() {
	mkdir -p "$1"
	if [ -f "$1/cpuset.cpus" ]; then
		cat "$1/../cpuset.cpus" >"$1/cpuset.cpus"
		cat "$1/../cpuset.mems" >"$1/cpuset.mems"
	fi
	if [ -f "$1/cpu.shares" ]; then
		echo 4096 >"$1/cpu.shares" # by default, all of its pods together would weigh as much as one thread outside
	fi
	echo $$ >"$1/cgroup.procs"
}

# mount_sys gives new namespaces a read-only /sys, and hierarchies that begin at their own cgroup.
mount_sys() {
	local controllers
	mount -t sysfs -o ro sysfs /sys
	mount -t tmpfs tmpfs /sys/fs/cgroup
	awk -F: '$2 != "" { print $2 }' /proc/self/cgroup | while read -r controllers; do
		mkdir "/sys/fs/cgroup/${controllers#name=}"
		mount -t cgroup -o "${controllers/name=/none,name=}" cgroup "/sys/fs/cgroup/${controllers#name=}"
	done
}

# start_proxy NAME routes the addresses of Services. The conntrack flags keep kube-proxy from tuning the kernel.
start_proxy() {
	start "proxy-$1" kube-proxy --kubeconfig "$KUBECONFIG" --hostname-override "$1" --cluster-cidr 10.244.0.0/16 \
		--proxy-mode iptables --oom-score-adj 0 --conntrack-max-per-core 0 \
		--conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
}
