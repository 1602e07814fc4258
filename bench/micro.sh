#!/usr/bin/env bash
# Runs micro-benchmarks, and compares them with their baselines if there are any. make bench-micro calls it.
#
#   bench/micro.sh BENCHSTAT PATTERN COUNT PACKAGE...
#
# With BASELINE=1, the results become the baselines. Benchmarks that take seconds are left out.
set -euo pipefail
cd "$(dirname "$0")/.."

benchstat=$1 pattern=$2 count=$3
shift 3
mkdir -p bench-out/baselines
for package; do
	baseline=bench-out/baselines/${package##*/}.txt
	results=bench-out/${package##*/}.txt
	[ -z "${BASELINE:-}" ] || results=$baseline
	go test -run '^$' -bench "$pattern" -skip 'FiveMillion|BesideSnapshot' -benchtime 100ms -count "$count" "./$package" >"$results"
	if [ -n "${BASELINE:-}" ]; then
		echo "$results"
	elif [ -f "$baseline" ]; then
		go run "$benchstat" "$baseline" "$results"
	else
		go run "$benchstat" "$results"
	fi
done
