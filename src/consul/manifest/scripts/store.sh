# shellcheck shell=sh disable=SC2154
# This is the last part of a job. It stores the saved snapshot in the PVC (CLAIM) and in remote storage (REMOTE), either
# of which may be unset. Surplus snapshots are removed only after the new snapshot has been uploaded. Another job might
# be using the same PVC and remote at the same time.
saved=$TMPDIR/saved/snapshot

# Prints the snapshots in the PVC, from any series or without a series. A copy that a user has renamed is omitted.
claim_files() {
	(cd "$CLAIM" && stat -c '%s %n' "$CLUSTER"-*.snap 2>/dev/null) |
		grep -xE "[0-9]+ $CLUSTER-[0-9TZ-]{18}(-[0-9a-f]{8})?$name_end" || true
}

# Prints the undo copies of `snapshot restore` in the PVC, oldest first.
claim_copies() { (cd "$CLAIM" && stat -c '%s %n' "$CLUSTER"-[0-9]*.undo.snap 2>/dev/null) || true; }

# Prints "PRICE BYTES NAME VERDICT" for each undo copy, as judge does for a full PVC. A copy without changes since the
# previous restore is surplus. Any other copy may have data that no backup has, so for 30 days it is "recent", and has a
# price between the spare and the held snapshots. The newest of these, and the one with the most changes, go last.
judge_copies() {
	claim_copies | awk -v recent="$CLUSTER-$(name_time $(($(date +%s) - 30 * 86400)))" '
	$2 ~ /-n0\.undo\.snap$/ { print 0, $0, "surplus"; next }
	$2 < recent { print 1, $0, "spare"; next }
	{
		line[++count] = $0
		changes = match($2, /-n[0-9]+\.undo\.snap$/) ? substr($2, RSTART + 2) + 0 : 1
		if (changes > most) {
			most = changes
			best = count
		}
	}
	END {
		for (copy = 1; copy <= count; copy++)
			print (copy == best || copy == count ? "1.75" : "1.5"), line[copy], "recent"
	}'
}

# The additional lines "saved NAME SECONDS" show the time that is stored in each file, because earlier releases named a
# file after the time when its download finished.
list_claim() {
	ls "$CLAIM" >/dev/null
	claim_files | judge
	claim_copies
	claim_files | while read -r _ file; do
		echo "saved $file $(read_meta "$CLAIM/$file" | time_in_id)"
	done
}

read_claim() { cat "$CLAIM/$1"; } # NAME

free_kib() { df -Pk "$CLAIM" | awk 'END { print $4 }'; }

# Prints "MODIFIED BYTES PATH" for the partial files that other jobs are writing or have left behind. Earlier releases
# wrote to .part.
other_partials() { stat -c '%Y %s %n' "$CLAIM"/.incoming-* "$CLAIM"/.part* 2>/dev/null | grep -vF "$partial" || true; }

remove_listed() { while read -r _ _ path; do rm -f "$path"; done; }

remove_abandoned() {
	{ other_partials && stat -c '%Y %s %n' "$CLAIM"/.job-* 2>/dev/null; } |
		awk -v limit="$(abandoned_before)" '$1 < limit + 0' | remove_listed
}

# If the PVC is full, waits for other jobs instead of removing snapshots to make up for the space that those jobs
# occupy. Partial files that do not change for two minutes belong to killed jobs. The first pause lets a job that failed
# at the same moment see this job's file. The second pause is random, so that the two jobs do not retry at the same
# time.
wait_for_other_jobs() {
	echo 'the PVC is full and contains the partial file of another job: waiting'
	sleep 2
	rm -f "$partial"
	sleep $((0x$(random_id | cut -c 1)))
	unchanged=0 others=$(other_partials)
	while [ -n "$others" ] && [ $unchanged -lt 120 ]; do
		sleep 5
		previous=$others others=$(other_partials) unchanged=$((unchanged + 5))
		[ "$others" = "$previous" ] || unchanged=0
	done
	[ -z "$others" ] || echo "$others" | remove_listed
}

# Removes old files after a write has failed because the PVC is full. df does not show every kind of quota, so the
# free space is assumed to be the number of bytes that were written. The margin of 8192 bytes allows for the file
# system's block size.
make_room() {
	free=$(stat -c %s "$partial" 2>/dev/null) || free=0
	rm -f "$partial"
	if [ "$free" -ge "$bytes" ] || [ $((free / 1024)) -gt "$(free_kib)" ]; then
		free=0
	fi
	{ { claim_files && echo "$bytes $name"; } | judge "$name" pending && judge_copies; } | sort -k 1,1n -k 3,3 |
		awk -v lacking=$((bytes + 8192 - free)) 'lacking > 0 { lacking -= $2; print $3, $4 } END { exit lacking > 0 }' \
			>"$TMPDIR/victims" || fail 'the PVC has no room for a new snapshot in addition to the snapshots that must be kept'
	while read -r old verdict; do
		rm -f "$CLAIM/$old"
		echo "removed $old to make room"
		[ "$verdict" != recent ] || warn "the PVC is too small for the undo copies: removed $old to make room. Enlarge the PVC"
	done <"$TMPDIR/victims"
	given_up=$(grep -c ' held$' "$TMPDIR/victims") || return 0
	warn "the PVC is too small for the held snapshots: removed $given_up to make room. Enlarge the PVC, or release the holds"
}

# The saved file is in the pod's own directory, so it is still the same file that the test restore has read.
is_exact_copy() { wanted_sum=$(sha256sum <"$saved") && [ "$(sha256sum <"$1")" = "$wanted_sum" ]; } # FILE

# The file gets its final name only after it has been verified as complete. If a job is retried because the upload
# failed, it does not add a second file to the PVC.
copy_to_claim() {
	umask 077
	partial=$CLAIM/.incoming-$(random_id) marker=${REMOTE:+${JOB:+$CLAIM/.job-$JOB}}
	if [ -e "$marker" ]; then
		echo 'the PVC already has the snapshot from an earlier attempt'
		return
	fi
	remove_abandoned
	until said=$(dd if="$saved" of="$partial" bs=1M conv=fsync 2>&1); do
		case $said in
		*'o space left on device'* | *'uota exceeded'*) ;;
		*) rm -f "$partial" && fail "cannot write to the PVC: $said" ;;
		esac
		if [ -n "$(other_partials)" ]; then
			wait_for_other_jobs
		else
			make_room
		fi
	done
	if ! is_exact_copy "$partial"; then
		rm -f "$partial"
		fail 'the copy in the PVC differs from the saved snapshot, and was discarded'
	fi
	mv "$partial" "$CLAIM/$name"
	[ -z "$marker" ] || touch "$marker" || true
}

prune_claim() {
	for old in $(claim_files | judge "$name" | tee -a "$TMPDIR/verdicts" | names_of surplus); do
		rm -f "$CLAIM/$old"
		echo "removed $old"
	done
	ls -l "$CLAIM" 2>/dev/null || true
	size=$((bytes / 1024 + 1)) wanted=$((KEEP + ${KEEP_DAILY:-0} + ${KEEP_WEEKLY:-0} + ${KEEP_MONTHLY:-0}))
	room=$({ claim_files && judge_copies | awk '$4 != "recent" { print $2 }'; } |
		awk -v room="$(free_kib)" '{ room += int($1 / 1024) + 1 } END { printf "%.0f", room }')
	[ $((room / size)) -ge $wanted ] || warn "the PVC has room for $((room / size)) snapshots of $size KiB, not for $wanted"
}

# A cluster's ID is the ID of a server in its first snapshot. Each new snapshot inherits that ID, so it remains the same
# after the servers are replaced.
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

# Collects the snapshots that are held in either location. One location might be missing the proof of a loss, because it
# was full or unreachable.
find_held() {
	{ claim_files | judge && remote_files | judge; } | names_of held >"$TMPDIR/held"
	# shellcheck disable=SC2034
	held_file=$TMPDIR/held
}

# Prints the summary that `health` reads (consul/observe/cronjob.c). It is either "held: COUNT REASON (saved TIME)",
# with the reason for the newest held snapshot, or "held: none (saved TIME)". Earlier releases of the plugin treat any
# other first line as a warning, and ignore the "(BYTES NAME)" that follows for `snapshot schedule --now`.
print_summary() {
	held=$(grep ' held ' "$TMPDIR/verdicts" | sort -u -k 2,2 | cut -d ' ' -f 5- | awk '{ why = $0 } END { if (NR) print NR, why }')
	echo "held: ${held:-none} (saved $(echo "$stem" | sed -E 's/.*-([0-9-]{10}T..)(..)(..Z).*/\1:\2:\3/')) ($bytes $name)"
}

warn_of_hold_limit() {
	unheld=$(sort -k 2,2 "$TMPDIR/verdicts" | sed -n 's/.* over-limit //p' | tail -n 1)
	[ -z "$unheld" ] || warn "the limit of --max-holds is reached, so this loss is not held: $unheld"
}

# If remote storage is configured, a failure to write to the PVC is only a warning.
store() {
	bytes=$(stat -c %s "$saved")
	: >"$TMPDIR/verdicts"
	[ -z "${REMOTE:-}" ] || list_before_upload
	choose_name
	if [ -n "${CLAIM:-}" ] && [ -n "${REMOTE:-}" ]; then
		find_held
	fi
	set +e
	[ -z "${CLAIM:-}" ] || (set -e && timed 'copy to the PVC' copy_to_claim)
	status=$?
	set -e
	if [ $status != 0 ]; then
		[ -n "${REMOTE:-}" ] || exit 1
		warn "the snapshot is not on the PVC: $(cat "$MESSAGE_FILE")"
	fi
	if [ -n "${REMOTE:-}" ]; then
		timed upload upload "$saved" "$name"
		check_outside_pod
		check_upload
		timed retention prune_remote
	fi
	if [ -n "${CLAIM:-}" ] && [ $status = 0 ]; then
		prune_claim
	fi
	echo "saved $name"
	warn_of_hold_limit
	print_summary | tee "$MESSAGE_FILE"
	cat "$TMPDIR/warnings" >>"$MESSAGE_FILE"
}
