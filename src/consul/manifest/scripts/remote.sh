# shellcheck shell=sh
# REMOTE, by rclone. The user's Secret may set each of these variables.
: "${RCLONE_RETRIES:=1}" "${RCLONE_LOW_LEVEL_RETRIES:=3}" "${RCLONE_CONTIMEOUT:=15s}" "${RCLONE_TIMEOUT:=2m}"
: "${RCLONE_CONFIG:=$REMOTE_SETTINGS/rclone.conf}" "${RCLONE_CACHE_DIR:=$TMPDIR/cache}"
export RCLONE_RETRIES RCLONE_LOW_LEVEL_RETRIES RCLONE_CONTIMEOUT RCLONE_TIMEOUT RCLONE_CONFIG RCLONE_CACHE_DIR

# Otherwise rclone would create the bucket, which most keys may not do.
: "${RCLONE_S3_NO_CHECK_BUCKET:=true}" "${RCLONE_GCS_NO_CHECK_BUCKET:=true}" "${RCLONE_AZUREBLOB_NO_CHECK_CONTAINER:=true}"
export RCLONE_S3_NO_CHECK_BUCKET RCLONE_GCS_NO_CHECK_BUCKET RCLONE_AZUREBLOB_NO_CHECK_CONTAINER

case $REMOTE in
*: | */) folder=$REMOTE ;;
*) folder=$REMOTE/ ;;
esac

remote() {
	rclone "$@" 2>"$TMPDIR/rclone.log" && return
	code=$?
	[ $code -le 128 ] || echo "rclone was ended by signal $((code - 128))" >>"$TMPDIR/rclone.log"
	return $code
}

# The last line of a failed rclone, without its time, the ids of requests, and filler.
remote_words() {
	tail -n 1 "$TMPDIR/rclone.log" | sed -E 's|^[0-9/]+ [0-9:]+ ([A-Z]+ ?: )?||; s/(RequestID|HostID): [^,]*, //g
		s/^Failed to [a-z]+: (failed to prepare upload: )?//; s/(operation|https response|api) error //g'
}

# Object stores show a file only when it is whole. Elsewhere rclone uploads to NAME.*.partial, and renames that.
upload() { remote copyto --no-check-dest "$1" "$folder${1##*/}" || fail "cannot upload: $(remote_words)"; } # FILE

list_files() { remote lsf --files-only --format sp --separator ' ' "$@" "$REMOTE" >"$TMPDIR/listed"; }

# With a wrong password rclone lists nothing, and succeeds.
list_remote() {
	list_files --include '*.snap' || fail "$(remote_words)"
	[ -s "$TMPDIR/listed" ] || ! grep -q undecryptable "$TMPDIR/rclone.log" ||
		fail 'it has files whose names cannot be decrypted, and no snapshot: check the password'
	cat "$TMPDIR/listed"
}

read_remote() { remote cat "$folder$1" || { remote_words >&2 && exit 1; }; } # NAME

# Only files of this schedule: other clusters of the same name, or a lost one, may use the same folder.
prune_remote() {
	own="[0-9]+ $CLUSTER-[0-9TZ-]{18}-$SERIES(\\.verified)?\\.snap"
	list_files ||
		{ warn "cannot list the remote, so no snapshot is removed there: $(remote_words)" && return; }
	{
		grep -xE "$own" "$TMPDIR/listed" | surplus "$KEEP"
		grep -xE "$own\\.[0-9a-z]+\\.partial" "$TMPDIR/listed" | cut -d ' ' -f 2
	} >"$TMPDIR/surplus"
	[ -s "$TMPDIR/surplus" ] || return 0
	remote delete --files-from-raw "$TMPDIR/surplus" "$REMOTE" ||
		{ warn "cannot remove old snapshots from the remote: $(remote_words)" && return; }
	sed 's/.*/removed & from the remote/' "$TMPDIR/surplus"
}

# Before a schedule is made. A key that may only add files serves, too.
try_remote() {
	file=$TMPDIR/$CLUSTER-$SERIES.test
	if remote backend features "$REMOTE" | grep -q '"IsLocal": true'; then
		fail 'that is a directory of the pod, and is lost with it'
	fi
	echo 'kubectl consul snapshot schedule has tried to write here.' >"$file"
	upload "$file"
	list_files || warn "the jobs cannot list their snapshots: $(remote_words)"
	remote deletefile "$folder${file##*/}" ||
		warn "the jobs cannot remove old snapshots, and ${file##*/} stays: $(remote_words)"
}
