# shellcheck shell=sh
# The first part of a job, in Consul's image: saves a snapshot to TMPDIR/saved, and proves it.
[ -z "${AUTHORITY_PEM:-}" ] || echo "$AUTHORITY_PEM" >"$CONSUL_CACERT"
new=$TMPDIR/new

# Nothing if raft does not tell. SERVER_PORT is that of the pods, if the Service has another.
leader_address() {
	consul operator raft list-peers 2>/dev/null | while read -r _ _ address state _; do
		[ "$state" != leader ] || echo "${CONSUL_HTTP_ADDR%%://*}://${address%:*}:${SERVER_PORT:-${CONSUL_HTTP_ADDR##*:}}"
	done
}

# From the leader, if that can be reached: with TLS, a follower often loses the end of what it forwards (seen on 1.14.11).
# After the servers have changed, raft takes no snapshot until it has applied another entry.
download() {
	host=${CONSUL_HTTP_ADDR#*://} waits=0 failures=0 address=$(leader_address)
	export CONSUL_TLS_SERVER_NAME="${CONSUL_TLS_SERVER_NAME:-${host%:*}}"
	until said=$(consul snapshot save -http-addr "${address:-$CONSUL_HTTP_ADDR}" "$new" 2>&1); do
		echo "$said"
		case $said in
		*'cannot take snapshot now'*) waits=$((waits + 1)) && sleep 3 ;;
		*EOF* | *'connection reset'*) failures=$((failures + 1)) address=$(leader_address) ;;
		*) if [ -n "$address" ]; then address=; else failures=3; fi ;;
		esac
		[ $waits -lt 40 ] && [ $failures -lt 3 ] || fail "cannot save a snapshot: $said"
	done
}

# The records of one type in the output of `consul snapshot inspect`. Before 1.9 it has no such lines.
records() { sed -n "s/^ *$2  *\([0-9][0-9]*\) .*/\1/p" "$1" | grep . || echo 0; } # FILE TYPE

# Keys go with a node only if a session holds them.
goes_with_nodes() { # TYPE
	[ -n "$(removed_nodes)" ] && { [ "$1" = Register ] || { [ "$1" = KVS ] && [ "$(records "$new.records" Session)" -gt 0 ]; }; }
}

# A snapshot of the throwaway server shows what it has after the restore.
compare() {
	said=$(throwaway snapshot save "$new.again" 2>&1) || fail "the restored data cannot be read: $said $(last_words)"
	for file in "$new" "$new.again"; do
		throwaway snapshot inspect "$file" >"$file.records" 2>&1 || fail "cannot count: $(cat "$file.records")"
	done
	grep -q ' Register ' "$new.records" || { echo 'this version of Consul does not count records' && return; }
	for type in KVS Register ACLToken; do
		saved=$(records "$new.records" $type) restored=$(records "$new.again.records" $type)
		echo "$type: $saved saved, $restored restored"
		[ "$restored" -lt "$saved" ] || continue
		goes_with_nodes $type ||
			fail "the snapshot does not verify: it has $saved records of type $type, the restored server $restored"
		echo 'the server had begun to remove nodes that it cannot reach, so that difference is not judged'
	done
}

# After an upgrade of the servers, the job's Consul may be too old for their data. That says nothing about the snapshot.
rehearse() {
	start_server
	if said=$(throwaway snapshot restore "$new" 2>&1); then
		echo "the restore needed $(($(peak_memory_kib) / 1024)) MiB of memory"
		compare
		mark=.verified
		stop_server
		return
	fi
	words=$(last_words)
	case $said$words in
	*'Unrecognized msg type'* | *'invalid config entry kind'* | *'is a Consul Enterprise log entry'*)
		warn "not verified, and no older snapshot is removed: the job's Consul does not know a type of record," \
			"probably because the servers are newer. Run snapshot schedule again"
		: >"$TMPDIR/keep-all"
		;;
	*) fail "the snapshot does not verify: ${words:-$said}" ;;
	esac
}

save() {
	name=$CLUSTER-$(date -u +%Y-%m-%dT%H%M%SZ)${SERIES:+-$SERIES} mark=
	timed save download
	[ "$VERIFY" = false ] || timed rehearsal rehearse
	# The next container may have another user. No other pod sees this directory.
	mkdir -m 755 "$TMPDIR/saved"
	chmod 644 "$new"
	mv "$new" "$TMPDIR/saved/$name$mark.snap"
	touch "$TMPDIR/warnings"
	chmod 666 "$TMPDIR/warnings"
}

# Before a schedule is made: its token does not exist yet.
try_servers() {
	unset CONSUL_HTTP_TOKEN_FILE
	said=$(consul catalog datacenters 2>&1) || { sleep 3 && said=$(consul catalog datacenters 2>&1); } ||
		fail "cannot reach the servers: $said"
	[ "$VERIFY" = false ] || start_server
}
