# shellcheck shell=sh
# The life of a temporary pod (consul/backup/temporary_pod.h): it ends when the connection of its user ends.

# The container's command. It watches the process of `hold`, which may be killed, and then cannot tell its end.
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

# By exec. When its connection ends, the container runtime ends its standard input, or kills it. The empty lines keep
# proxies from closing the connection.
hold() {
	sh -c 'echo $PPID' >"$TMPDIR/holder"
	while echo; do sleep 10; done &
	exec cat >/dev/null
}
