# TestCommandsInDocuments reads this file before each command. $BASE is the port that stands for 7400.

keep_variables() { export -p >variables.new && mv variables.new variables; }

# ringraft notes the pids of dev and of nodes. A node uses its certificate, if it has one.
ringraft() {
	# shellcheck disable=SC2016 # the inner shell expands it
	local note='echo $$ >"$0.pid"; exec "$PROGRAM" "$@"'
	case $1 in
	dev) sh -c "$note" dev "$@" --base-port "$BASE" ;;
	server) RINGRAFT_CERTS=$(ls -d "etc/ringraft/node-$3" 2>/dev/null) sh -c "$note" "${3%%:*}" "$@" ;;
	*) "$PROGRAM" "$@" ;;
	esac
}

# These two print as they do to a terminal.
redis-cli() { command redis-cli --no-raw --show-pushes yes -p $((BASE + 21)) "$@"; }
curl() { command curl --silent --show-error --noproxy '*' "$@"; }

# real_redis PORT runs the server that Debian's redis-tools has under another name.
real_redis() { (exec -a redis-server redis-check-rdb --bind 127.0.0.1 --port "$1" --save '' --dbfilename redis.rdb --repl-diskless-sync-delay 0); }

# node NUMBER FLAG… runs a node.
# shellcheck disable=SC2046 # place prints several flags
node() { ringraft server --id "n$1" $(place "$1") "${@:2}"; }

# cluster NODES GROUPS runs a new cluster.
cluster() {
	for n in $(seq "$1"); do node "$n" --init "$(members "$1")" --groups "$2" & done
	wait
}

# place NUMBER prints the flags with the directory and the addresses of a node.
place() { echo "--data var/lib/ringraft/n$1 --native 127.0.0.1:$((BASE + $1)) --peer 127.0.0.1:$((BASE + 10 + $1))"; }

# members COUNT prints a list for --init.
members() { for i in $(seq "$1"); do echo "n$i=127.0.0.1:$((BASE + 10 + i))"; done | paste -sd, -; }

# lose NAME… kills nodes, and succeeds once they are gone.
lose() {
	local name left=0
	for name in "$@"; do
		if kill -9 "$(cat "$name.pid")"; then left=1; else rm -f "$name.pid"; fi
	done
	return $left
}

# replicas GROUP prints the three nodes of a group, sorted.
replicas() { ringraft cluster status | grep -A2 "^$1 " | grep -o 'n[0-9]' | sort -u; }

# next TEXT prints the next line with this text. A watch does not say when it has begun, so the test repeats its changes.
next() { while read -r line; do [[ $line != *$1* ]] || { echo "$line" && return; }; done; }

# stub NAME [LINE] makes a program of the reader.
stub() { printf '#!/bin/sh\n%s\n' "$2" >"$1" && chmod +x "$1"; }

# shellcheck source=/dev/null # keep_variables writes it
[ ! -f variables ] || . ./variables
unset SHLVL
set -a
