# shellcheck shell=bash
# What packaging shares with the lab of the tests: the cache directory, progress, failure and locks. The script that sources
# this file sets TOOL_NAME, its name in messages. Progress goes to stderr: stdout is for answers.

# shellcheck disable=SC2034 # for the scripts that source this file
CACHE_DIR=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/kubectl-consul

step() { printf '[%3ds] %s\n' "$SECONDS" "$*" >&2; }

fail() {
	printf '%s: %s\n' "$TOOL_NAME" "$*" >&2
	return 1
}

# with_lock FILE SECONDS COMMAND...: what stays in the background must call close_locks.
LOCKS=()
with_lock() {
	local file=$1 seconds=$2 lock
	shift 2
	mkdir -p "$(dirname "$file")"
	exec {lock}>"$file"
	LOCKS+=("$lock")
	flock -n "$lock" || step "waiting for another $TOOL_NAME command"
	flock -w "$seconds" "$lock" || fail "another $TOOL_NAME command holds $file"
	"$@"
	exec {lock}>&-
}

close_locks() {
	local lock
	for lock in "${LOCKS[@]}"; do exec {lock}>&-; done
}
