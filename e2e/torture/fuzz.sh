#!/usr/bin/env bash
# Fuzzes everything that reads what others wrote, one target after the other.
#
#	e2e/torture/fuzz.sh [TIME [PACKAGE ...]]
#
# Each target has TIME, a minute by default, as -fuzztime of go test has it. An input
# that fails is left in testdata/fuzz of its package and belongs into the repository.
# Such inputs and the seeds are part of every go test.
set -euo pipefail
cd "$(dirname "$0")/../.."
time=${1:-1m}
shift || true
[ $# -gt 0 ] || set -- ./...

# go test sometimes reports the end of -fuzztime as a failure, without an input.
time_was_up() { grep -qx '    context deadline exceeded' <<<"$1" && [[ $1 != *"Failing input"* ]]; }

failed=()
while IFS= read -r dir; do
	for target in $(grep -hoE '^func Fuzz[A-Za-z0-9_]*' "$dir"/*_test.go 2>/dev/null | cut -c6-); do
		name="${dir#"$PWD"/} $target"
		# By default go test shortens each new input for up to a minute, which may be all of TIME.
		if out=$(go test -run='^$' -fuzz="^$target\$" -fuzztime="$time" -fuzzminimizetime=100x "$dir" 2>&1) || time_was_up "$out"; then
			printf '%s: %s\n' "$name" "$(grep elapsed <<<"$out" | tail -n 1)"
		else
			printf '%s\n%s\n' "$name" "$out"
			failed+=("$name")
		fi
	done
done < <(go list -f '{{.Dir}}' "$@")
if [ ${#failed[@]} -gt 0 ]; then
	printf 'failed: %s\n' "${failed[@]}"
	exit 1
fi
