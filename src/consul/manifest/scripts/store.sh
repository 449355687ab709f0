# shellcheck shell=sh disable=SC2154
# The last part of a job: puts the saved snapshot into CLAIM and REMOTE, either of which may be empty. Surplus snapshots are
# removed only when the new one is in the remote.
saved=$TMPDIR/saved/snapshot

# With any series, or none. A copy that a user has renamed is left out.
claim_files() {
	(cd "$CLAIM" && stat -c '%s %n' "$CLUSTER"-*.snap 2>/dev/null) |
		grep -xE "[0-9]+ $CLUSTER-[0-9TZ-]{18}(-[0-9a-f]{8})?$name_end" || true
}

list_claim() { ls "$CLAIM" >/dev/null && claim_files | judge; }

read_claim() { cat "$CLAIM/$1"; } # NAME

free_kib() { df -Pk "$CLAIM" | awk 'END { print $4 }'; }

# After a write has failed. df does not show each kind of quota, so only what was written counts as free. The margin is for
# the file system's blocks.
make_room() {
	free=$(stat -c %s "$CLAIM/.part" 2>/dev/null) || free=0
	rm -f "$CLAIM/.part"
	if [ "$free" -ge "$bytes" ] || [ $((free / 1024)) -gt "$(free_kib)" ]; then
		free=0
	fi
	{ claim_files && echo "$bytes $name"; } | judge "$name" pending >"$TMPDIR/judged"
	victims=$(awk -v lacking=$((bytes + 8192 - free)) '
		$4 == (NR == FNR ? "surplus" : "spare") && lacking > 0 { lacking -= $1; names = names " " $2 }
		END { if (lacking <= 0) print names }' "$TMPDIR/judged" "$TMPDIR/judged")
	if [ -z "$victims" ] && grep -q ' held ' "$TMPDIR/judged"; then
		fail 'the claim has no room beside the snapshots that are held since a loss: enlarge it, or release them'
	fi
	[ -n "$victims" ] || fail 'the claim has no room for a new snapshot beside those that must stay'
	for old in $victims; do
		rm "$CLAIM/$old"
		echo "removed $old to make room"
	done
}

# A file gets its name when it is whole. A job that Kubernetes tries again adds no second one.
copy_to_claim() {
	umask 077
	rm -f "$CLAIM"/.part*
	if [ -n "${JOB:-}" ] && [ -e "$CLAIM/.job-$JOB" ]; then
		echo 'the claim has the snapshot of an earlier try'
		return
	fi
	rm -f "$CLAIM"/.job-*
	until said=$(dd if="$saved" of="$CLAIM/.part" bs=1M conv=fsync 2>&1); do
		case $said in
		*'o space left on device'* | *'uota exceeded'*) make_room ;;
		*) rm -f "$CLAIM/.part" && fail "cannot write to the claim: $said" ;;
		esac
	done
	mv "$CLAIM/.part" "$CLAIM/$name"
	[ -z "${JOB:-}" ] || touch "$CLAIM/.job-$JOB" || true
}

prune_claim() {
	for old in $(claim_files | judge "$name" | tee -a "$TMPDIR/verdicts" | names_of surplus); do
		rm -f "$CLAIM/$old"
		echo "removed $old"
	done
	ls -l "$CLAIM"
	size=$((bytes / 1024 + 1)) wanted=$((KEEP + ${KEEP_DAILY:-0} + ${KEEP_WEEKLY:-0} + ${KEEP_MONTHLY:-0}))
	room=$(claim_files | awk -v room="$(free_kib)" '{ room += int($1 / 1024) + 1 } END { printf "%.0f", room }')
	[ $((room / size)) -ge $wanted ] || warn "the claim has room for $((room / size)) snapshots of $size KiB, not for $wanted"
}

# A cluster is named after a server of its first snapshot. Each snapshot passes that name on, so it outlasts the servers.
choose_name() {
	# shellcheck disable=SC2034
	IFS=, read -r stem numbers servers mark unproved <"$TMPDIR/saved/about"
	name=$stem.$numbers-c$servers$mark.snap
	cluster_id=$({
		[ -z "${CLAIM:-}" ] || claim_files
		[ -z "${REMOTE:-}" ] || remote_files
		echo "$bytes $name"
	} | judge | awk -v name="$name" '$2 == name && $3 != "-" { print $3 }')
	name=$stem.$numbers-c$cluster_id$servers$mark.snap
}

# One place may lack the proof of a loss, because it was full or could not be reached. The other place tells then.
find_held() {
	{ claim_files | judge && remote_files | judge; } | names_of held >"$TMPDIR/held"
	# shellcheck disable=SC2034
	held_file=$TMPDIR/held
}

# For health (consul/observe/cronjob.c): "held: COUNT REASON", with the reason of the newest.
print_held() {
	grep ' held ' "$TMPDIR/verdicts" | sort -u -k 2,2 | cut -d ' ' -f 5- | awk '{ why = $0 } END { if (NR) print "held:", NR, why }'
}

# With a remote, a claim that fails is only a warning.
store() {
	bytes=$(stat -c %s "$saved")
	: >"$TMPDIR/verdicts"
	[ -z "${REMOTE:-}" ] || list_before_upload
	choose_name
	if [ -n "${CLAIM:-}" ] && [ -n "${REMOTE:-}" ]; then
		find_held
	fi
	set +e
	[ -z "${CLAIM:-}" ] || (set -e && timed 'copy to the claim' copy_to_claim)
	status=$?
	set -e
	if [ $status != 0 ]; then
		[ -n "${REMOTE:-}" ] || exit 1
		warn "the snapshot is not in the claim: $(cat "$MESSAGE_FILE")"
	fi
	if [ -n "${REMOTE:-}" ]; then
		timed upload upload "$saved" "$name"
		check_outside_pod
		timed retention prune_remote
	fi
	if [ -n "${CLAIM:-}" ] && [ $status = 0 ]; then
		prune_claim
	fi
	echo "saved $name"
	print_held | tee "$MESSAGE_FILE"
	cat "$TMPDIR/warnings" >>"$MESSAGE_FILE"
}
