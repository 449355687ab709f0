# shellcheck shell=sh
# The life of a temporary pod (consul/backup/temporary_pod.h): it ends when the connection of its user ends.

# The container's command.
wait_while_held() {
	seconds=0
	until [ -e "$TMPDIR/held" ] || [ $seconds -ge 120 ]; do
		sleep 1
		seconds=$((seconds + 1))
	done
	while [ -e "$TMPDIR/held" ] && [ ! -e "$TMPDIR/released" ]; do sleep 1; done
}

# By exec, whose standard input ends with its connection. The empty lines keep proxies from closing that.
hold() {
	: >"$TMPDIR/held"
	while echo; do sleep 10; done &
	cat >/dev/null || true
	: >"$TMPDIR/released"
}
