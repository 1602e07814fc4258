#!/bin/sh
# The image's entry point, and its redis-server and valkey-server. It chooses the program and the user.
# See docs/decisions/0105-redis-server.md.
set -eu

volume=/data
ringraft_user=65532:65532
redis_user=999:999
# The USER of the Dockerfile's target redis. Any other user stays.
image_user=0:65532

is_image_user() {
	[ "$(id -u):$(id -g)" = "$image_user" ]
}

owner() {
	stat -L -c %u:%g "$1"
}

exec_as() {
	user=$1
	shift
	if ! setpriv --reuid "${user%:*}" --regid "${user#*:}" --keep-groups true; then
		echo "ringraft: the container may not change its user; start it with --user $user" >&2
		exit 1
	fi
	exec setpriv --reuid "${user%:*}" --regid "${user#*:}" --keep-groups "$@"
}

# Succeeds if the arguments name a command of ringraft, perhaps after flags. Redis has --user and --timeout too.
is_ringraft_command() {
	while [ $# -gt 0 ]; do
		flag=${1#-}
		case $1 in
		-*) flag=${flag#-} ;;
		*) ringraft help "$1" >/dev/null 2>&1 && return 0 || return 1 ;;
		esac
		case ${flag%%=*} in
		h | help | version) return 0 ;;
		endpoints | certs | user | zone | timeout | output | o) shift ;;
		*) return 1 ;;
		esac
		if [ "$flag" = "${flag%%=*}" ] && [ $# -gt 0 ]; then
			shift
		fi
	done
	return 1
}

exec_ringraft() {
	if ! is_image_user; then
		exec ringraft "$@"
	fi
	if [ -d "$volume/node" ] && [ "$(stat -L -c %u "$volume/node")" != 0 ]; then
		exec_as "$(owner "$volume/node")" ringraft "$@"
	fi
	exec_as "$ringraft_user" ringraft "$@"
}

# Prints the owner of the data. Redis's image makes files that only their owner can read.
data_user() {
	for path in "$volume/node" "$volume/appendonlydir" "$volume"/*.aof "$volume"/*.rdb "$volume"; do
		if [ -e "$path" ] && [ "$(stat -L -c %u "$path")" != 0 ]; then
			owner "$path"
			return
		fi
	done
	echo "$redis_user"
}

exec_redis_server() {
	if [ "$PWD" = / ]; then
		cd "$volume"
	fi
	# The data follows the directive dir, because the operator has mounted a volume there.
	if [ "${RINGRAFT_DATA-}" = "$volume/node" ]; then
		export RINGRAFT_DATA=node
	fi
	if ! is_image_user; then
		if [ ! -w "$volume" ] && [ ! -w "$volume/node" ]; then
			echo "ringraft: user $(id -u) cannot write to $volume; if that holds the data, start the container with --user $(data_user)" >&2
		fi
		exec ringraft redis-server "$@"
	fi
	user=$(data_user)
	# Docker creates the directory of a bind mount for root. If it is read-only, dir may name another.
	if [ "$(stat -c %u "$volume")" = 0 ]; then
		chown "$user" "$volume" || true
	fi
	exec_as "$user" ringraft redis-server "$@"
}

case ${0##*/} in
redis-server | valkey-server) exec_redis_server "$@" ;;
esac
case ${1-} in
redis-server | valkey-server)
	shift
	exec_redis_server "$@"
	;;
esac
if [ $# = 0 ] || is_ringraft_command "$@"; then
	exec_ringraft "$@"
fi
case $1 in
-* | *.conf) exec_redis_server "$@" ;;
esac
if command -v "$1" >/dev/null; then
	exec "$@"
fi
exec_ringraft "$@" # it suggests a command
