# shellcheck shell=sh disable=SC2154
# This is the first part of a job, which runs in Consul's image. It saves a snapshot to TMPDIR/saved, and verifies the
# snapshot.
[ -z "${AUTHORITY_PEM:-}" ] || echo "$AUTHORITY_PEM" >"$CONSUL_CACERT"
new=$TMPDIR/new

# A job has 30 minutes. It waits for a leader until leader_minutes have passed, and the test restore can run until
# rehearsal_minutes have passed. The remaining time is for storing the snapshot.
started=$(hundredths) leader_minutes=20 rehearsal_minutes=24
is_past() { [ $(($(hundredths) - started)) -ge $(($1 * 6000)) ]; } # MINUTES

# Prints the leader's HTTP address, or nothing if the Raft peers cannot be listed. SERVER_PORT is the pods' port, if the
# Service uses a different port. If SERVER_DOMAIN is set, the address is the DNS name of the leader's pod, because the
# Raft address can be a node's address, where the HTTP port is closed.
leader_address() {
	consul operator raft list-peers 2>/dev/null | while read -r node _ address state _; do
		host=${address%:*}
		[ -z "${SERVER_DOMAIN:-}" ] || host=$node.$SERVER_DOMAIN
		[ "$state" != leader ] || echo "${CONSUL_HTTP_ADDR%%://*}://$host:${SERVER_PORT:-${CONSUL_HTTP_ADDR##*:}}"
	done
}

# Downloads the snapshot directly from the leader if possible, because with TLS, a follower often truncates a snapshot
# that it forwards (observed on 1.14.11). After a change of servers, Raft cannot take a snapshot until it has applied
# another entry. The function waits while the servers are unreachable or have no leader. Other errors count toward a
# limit of five failures, unless the request was sent directly to the leader.
download() {
	host=${CONSUL_HTTP_ADDR#*://} failures=0 address=$(leader_address)
	export CONSUL_TLS_SERVER_NAME="${CONSUL_TLS_SERVER_NAME:-${host%:*}}"
	until said=$(consul snapshot save -http-addr "${address:-$CONSUL_HTTP_ADDR}" "$new" 2>&1); do
		echo "$said"
		if [ -n "$address" ]; then
			address=
			continue
		fi
		case $said in
		*'cannot take snapshot now'* | *[Ll]eader* | *'dial tcp'* | *'imeout'* | *'Not ready'* | *'code: 50'[234]* | *'code: 429'*) ;;
		*) failures=$((failures + 1)) ;;
		esac
		if [ $failures -ge 5 ] || is_past $leader_minutes; then
			fail "cannot save a snapshot: $said"
		fi
		sleep 5
		address=$(leader_address)
	done
}

# Prints the number of records of one type, from the output of `consul snapshot inspect`. Before 1.9, that output has no
# record counts.
records() { sed -n "s/^ *$2  *\([0-9][0-9]*\) .*/\1/p" "$1" | grep . || echo 0; } # FILE TYPE

# Succeeds if records of this type might be missing because the server has removed nodes. Keys are removed with a node
# only if a session holds them.
goes_with_nodes() { # TYPE
	[ -n "$(removed_nodes)" ] && { [ "$1" = Register ] || { [ "$1" = KVS ] && [ "$(records "$new.records" Session)" -gt 0 ]; }; }
}

# Fails the test restore because the snapshot is proven to be invalid. Other failures of a test restore do not indicate
# a problem with the snapshot.
reject() {
	: >"$TMPDIR/rejected"
	fail "the snapshot does not verify: $*"
}

# Saves a snapshot of the temporary server after the restore, and compares its record counts with the original snapshot.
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
			reject "it has $saved records of type $type, the restored server $restored"
		echo 'the server had begun to remove nodes that it cannot reach, so that difference is not judged'
	done
}

# Reads the field NAME from a file in /proc into the variable kib, without starting a process.
read_kib() { # FILE NAME
	while read -r label kib _; do
		[ "$label" != "$2:" ] || return 0
	done <"$1"
	false
}

# Stops the temporary server, and prints the reason, if the container or the node is about to run out of memory, or if
# the job is running out of time. When a container runs out of memory, Kubernetes kills all of its processes, and the
# snapshot would be lost with the pod.
watch_server() { # KIB
	read -r pid <"$rehearsal/pid"
	while read_kib "/proc/$pid/status" RssAnon 2>/dev/null; do
		if [ "$kib" -gt "$1" ]; then
			echo "$lacks_memory"
		elif read_kib /proc/meminfo MemAvailable && [ "$kib" -lt 204800 ]; then
			echo 'the node has too little free memory for the test restore'
		elif is_past $rehearsal_minutes; then
			echo 'the test restore takes too long'
		else
			sleep 0.03
			continue
		fi
		stop_server
		return
	done
}

# After an upgrade of the servers, the job's version of Consul might be too old for their data.
restore_and_compare() {
	lacks_memory="the test restore needs more memory than the job's $((MEMORY_KIB / 1024)) MiB"
	usable_kib=$((MEMORY_KIB * 9 / 10 - 32768)) data_bytes=$(meta_number "$new" Size)
	[ $((${data_bytes:-0} / 1024 + 24576)) -lt $usable_kib ] || fail "$lacks_memory"
	start_server
	watch_server $usable_kib >"$TMPDIR/stopped" &
	if said=$(throwaway snapshot restore "$new" 2>&1); then
		echo "the restore needed $(($(peak_memory_kib) / 1024)) MiB of memory"
		compare
		return
	fi
	words=$(last_words)
	case $said$words in
	*'Unrecognized msg type'* | *'invalid config entry kind'* | *'is a Consul Enterprise log entry'*)
		fail "the job's Consul does not know a type of record, probably because the servers are newer. Run snapshot schedule again"
		;;
	*'panic: failed to restore snapshot'*) reject "$words" ;;
	*) fail "${words:-$said}" ;;
	esac
}

rehearse() {
	set +e
	(set -e && restore_and_compare)
	status=$?
	set -e
	stop_server 2>/dev/null || true
	rm -rf "$rehearsal/data" "$new".* || true
	if [ $status = 0 ]; then
		mark=.verified
	elif [ -e "$TMPDIR/rejected" ]; then
		exit 1
	else
		unproved=yes
		warn "not verified: $(grep -s . "$TMPDIR/stopped" || cat "$MESSAGE_FILE")"
		: >"$MESSAGE_FILE"
	fi
}

save() {
	mark='' unproved=''
	timed save download
	seconds=$(saved_time "$new")
	stem=$CLUSTER-$(name_time "${seconds:-$(date +%s)}")${SERIES:+-$SERIES} content=$(describe "$new")
	[ "$VERIFY" = false ] || timed rehearsal rehearse
	# The files must be readable by others, because the next container might run as a different user. No other pod
	# can access this directory.
	mkdir -m 755 "$TMPDIR/saved"
	mv "$new" "$TMPDIR/saved/snapshot"
	echo "$stem,$content,$mark,$unproved" >"$TMPDIR/saved/about"
	touch "$TMPDIR/warnings"
	chmod 644 "$TMPDIR/saved"/*
	chmod 666 "$TMPDIR/warnings"
}

# Checks that the servers are reachable, before a schedule is created. No token is used, because the schedule's token
# does not exist yet.
try_servers() {
	unset CONSUL_HTTP_TOKEN_FILE
	said=$(consul catalog datacenters 2>&1) || { sleep 3 && said=$(consul catalog datacenters 2>&1); } ||
		fail "cannot reach the servers: $said"
	for program in awk sha256sum; do
		command -v $program >/dev/null || fail "the image has no $program"
	done
}
