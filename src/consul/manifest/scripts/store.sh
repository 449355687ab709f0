# shellcheck shell=sh
# The last part of a job: puts the saved snapshot into CLAIM and REMOTE, either of which may be empty. Old ones go only when
# the new one is in the remote.

# Of the lines "BYTES NAME" on standard input, the names beyond the newest KEEP. Three always stay: the new one, the newest
# verified one, and the newest that is more than twice as large as the new one, since the servers may have lost their data.
surplus() { # KEEP
	count=0 verified='' larger=''
	sort -r -k 2 | while read -r old_bytes old; do
		count=$((count + 1)) stays=
		case $old in
		*.verified.snap) [ -n "$verified" ] || verified=seen stays=yes ;;
		esac
		[ -n "$larger" ] || [ "$old_bytes" -le $((2 * bytes)) ] || larger=seen stays=yes
		[ -n "$stays" ] || [ $count -le "$1" ] || [ "$old" = "$name" ] || echo "$old"
	done
}

# With any series, or none.
list_claim() {
	for path in "$CLAIM/$CLUSTER"-????-??-??T??????Z*.snap; do
		[ ! -f "$path" ] || echo "$(stat -c %s "$path") ${path##*/}"
	done
}

read_claim() { cat "$CLAIM/$1"; } # NAME

# A snapshot that could not be verified takes the place of no verified one.
make_room() {
	oldest=$(list_claim | surplus 1 | if [ -e "$TMPDIR/keep-all" ]; then grep -v '\.verified\.snap$'; else cat; fi | tail -n 1)
	[ -n "$oldest" ] || fail 'the claim has no room for a new snapshot beside those that must stay'
	rm "$CLAIM/$oldest"
	echo "removed $oldest to make room"
}

# A file gets its name when it is whole. A job that Kubernetes tries again adds no second one.
copy_to_claim() { # FILE
	umask 077
	rm -f "$CLAIM"/.part*
	[ -z "${JOB:-}" ] || [ ! -e "$CLAIM/.job-$JOB" ] || { echo 'the claim has the snapshot of an earlier try' && return; }
	rm -f "$CLAIM"/.job-*
	until said=$(dd if="$1" of="$CLAIM/.part" bs=1M conv=fsync 2>&1); do
		rm -f "$CLAIM/.part"
		case $said in
		*'o space left on device'* | *'uota exceeded'*) make_room ;;
		*) fail "cannot write to the claim: $said" ;;
		esac
	done
	mv "$CLAIM/.part" "$CLAIM/$name"
	[ -z "${JOB:-}" ] || touch "$CLAIM/.job-$JOB" || true
}

prune_claim() {
	list_claim | surplus "$KEEP" | while read -r old; do rm -f "$CLAIM/$old" && echo "removed $old"; done
	ls -l "$CLAIM"
	size=$((bytes / 1024 + 1))
	room=$(df -Pk "$CLAIM" | tail -n 1 | { read -r _ _ _ free _ && echo "$free"; })
	for old_bytes in $(list_claim | cut -d ' ' -f 1); do room=$((room + old_bytes / 1024 + 1)); done
	[ $((room / size)) -ge "$KEEP" ] ||
		warn "the claim has room for $((room / size)) snapshots of $size KiB, not for $KEEP"
}

# With a remote, a claim that fails is only a warning.
store() {
	name=$(ls "$TMPDIR/saved")
	bytes=$(stat -c %s "$TMPDIR/saved/$name")
	set +e
	[ -z "${CLAIM:-}" ] || (set -e && timed 'copy to the claim' copy_to_claim "$TMPDIR/saved/$name")
	status=$?
	set -e
	[ $status = 0 ] || [ -n "${REMOTE:-}" ] || exit 1
	[ $status = 0 ] || warn "the snapshot is not in the claim: $(cat "$MESSAGE_FILE")"
	[ -z "${REMOTE:-}" ] || timed upload upload "$TMPDIR/saved/$name"
	if [ ! -e "$TMPDIR/keep-all" ]; then
		[ -z "${REMOTE:-}" ] || timed retention prune_remote
		[ -z "${CLAIM:-}" ] || [ $status != 0 ] || prune_claim
	fi
	echo "saved $name"
	cat "$TMPDIR/warnings" >"$MESSAGE_FILE"
}
