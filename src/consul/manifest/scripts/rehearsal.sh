# shellcheck shell=sh
# These functions run the temporary Consul server for a test restore. The server listens only on the pod's loopback
# address, and joins no cluster.
rehearsal=$TMPDIR/rehearsal

# Runs the consul command against the temporary server. The job's environment is not passed on, because it points to the
# real cluster.
throwaway() { env -i PATH="$PATH" TMPDIR="$TMPDIR" CONSUL_HTTP_ADDR="127.0.0.1:$REHEARSAL_PORT" consul "$@"; }

# Adds a configuration file, unless this version of Consul rejects its settings.
optional_settings() { # NAME JSON
	echo "$2" >"$rehearsal/config/$1.json"
	throwaway validate "$rehearsal/config" >/dev/null 2>&1 || rm "$rehearsal/config/$1.json"
}

# The service mesh and peering are disabled, because the leader would otherwise connect to the Vault and the peer
# clusters that are configured in the restored data.
start_server() {
	mkdir -p "$rehearsal/config"
	cat >"$rehearsal/config/base.json" <<-END
		{"server": true, "bootstrap": true, "node_name": "snapshot-rehearsal", "data_dir": "$rehearsal/data",
		 "bind_addr": "127.0.0.1", "client_addr": "127.0.0.1", "connect": {"enabled": false},
		 "ports": {"http": $REHEARSAL_PORT, "server": 18300, "serf_lan": 18301, "serf_wan": -1, "dns": -1},
		 "disable_update_check": true, "disable_coordinates": true, "performance": {"raft_multiplier": 1}}
	END
	said=$(throwaway validate "$rehearsal/config" 2>&1) || fail "the throwaway server cannot start: $said"
	optional_settings peering '{"peering": {"enabled": false}}'
	optional_settings timeouts '{"http_config": {"read_timeout": "24h", "write_timeout": "24h"}}'
	(
		env -i PATH="$PATH" TMPDIR="$TMPDIR" CONSUL_HTTP_ADDR="127.0.0.1:$REHEARSAL_PORT" \
			consul agent -config-dir "$rehearsal/config" &
		echo $! >"$rehearsal/pid"
		wait $! && echo 0 >"$rehearsal/status" || echo $? >"$rehearsal/status"
	) </dev/null >"$rehearsal/log" 2>&1 &
	tries=0
	until throwaway catalog nodes 2>/dev/null | grep -q snapshot-rehearsal; do
		[ ! -e "$rehearsal/status" ] || fail "the throwaway server has not started: $(last_words)"
		tries=$((tries + 1))
		[ $tries -lt 400 ] || fail 'the throwaway server has not become a leader'
		sleep 0.3
	done
	throwaway version | head -n 1
}

stop_server() { kill -9 "$(cat "$rehearsal/pid")"; }

# Prints the reason why the server has exited, or nothing if it is still running.
last_words() {
	[ -e "$rehearsal/status" ] || sleep 2
	[ -e "$rehearsal/status" ] || return 0
	if [ "$(cat "$rehearsal/status")" = 137 ]; then
		echo 'the server was killed (signal 9), probably for lack of memory'
	else
		grep -m 1 -E '^(panic|fatal error): ' "$rehearsal/log" ||
			{ grep -E '\[ERROR\]|^==> ' "$rehearsal/log" || cat "$rehearsal/log"; } | tail -n 1
	fi
}

peak_memory_kib() { sed -n 's/^VmHWM:[^0-9]*\([0-9]*\).*/\1/p' "/proc/$(cat "$rehearsal/pid")/status"; }

# Prints a log line if the server has started to deregister nodes. Once a minute, a leader removes the nodes that are
# not gossip members, together with their services, sessions and ephemeral keys.
removed_nodes() { grep -m 1 'deregistering' "$rehearsal/log" || true; }
