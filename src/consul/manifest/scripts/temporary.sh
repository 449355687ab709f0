# shellcheck shell=sh
# These functions control the lifetime of a temporary pod (tasks/backup/storage/temporary_pod.h). The pod exits when the
# plugin's connection to it closes.

# This is the container's main command. It polls the process that runs `hold`, because that process can be killed
# without a chance to report its exit.
wait_while_held() {
	seconds=0
	until [ -s "$TMPDIR/holder" ] || [ $seconds -ge 120 ]; do
		sleep 1
		seconds=$((seconds + 1))
	done
	[ -s "$TMPDIR/holder" ] || return 0
	read -r holder <"$TMPDIR/holder"
	while kill -0 "$holder" 2>/dev/null; do sleep 1; done
}

# The plugin runs this function using exec. When the connection closes, the container runtime closes the process's
# standard input, or kills the process. The empty lines prevent proxies from closing an idle connection.
hold() {
	sh -c 'echo $PPID' >"$TMPDIR/holder"
	while echo; do sleep 10; done &
	exec cat >/dev/null
}
