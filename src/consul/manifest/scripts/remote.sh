# shellcheck shell=sh disable=SC2154
# REMOTE, by rclone. The user's Secret may set each of these variables.
: "${RCLONE_RETRIES:=1}" "${RCLONE_LOW_LEVEL_RETRIES:=3}" "${RCLONE_CONTIMEOUT:=15s}" "${RCLONE_TIMEOUT:=2m}"
: "${RCLONE_CONFIG:=$REMOTE_SETTINGS/rclone.conf}" "${RCLONE_CACHE_DIR:=$TMPDIR/cache}"
export RCLONE_RETRIES RCLONE_LOW_LEVEL_RETRIES RCLONE_CONTIMEOUT RCLONE_TIMEOUT RCLONE_CONFIG RCLONE_CACHE_DIR

# Otherwise rclone would create the bucket, which most keys may not do.
: "${RCLONE_S3_NO_CHECK_BUCKET:=true}" "${RCLONE_GCS_NO_CHECK_BUCKET:=true}" "${RCLONE_AZUREBLOB_NO_CHECK_CONTAINER:=true}"
export RCLONE_S3_NO_CHECK_BUCKET RCLONE_GCS_NO_CHECK_BUCKET RCLONE_AZUREBLOB_NO_CHECK_CONTAINER

# A key that may only write cannot read a file's head after the upload; S3 checks the MD5 sum itself. A key for one folder
# cannot ask whether that folder is a file. A bucket of Google Cloud with uniform access refuses an ACL for a file.
: "${RCLONE_S3_NO_HEAD:=true}" "${RCLONE_S3_NO_HEAD_OBJECT:=true}" "${RCLONE_GCS_BUCKET_POLICY_ONLY:=true}"
export RCLONE_S3_NO_HEAD RCLONE_S3_NO_HEAD_OBJECT RCLONE_GCS_BUCKET_POLICY_ONLY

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

# The last entry in the log of a failed rclone as one line, without its time, the ids of requests, and filler.
remote_words() {
	awk '/^[0-9\/]+ [0-9:]+ |^rclone was ended/ { entry = "" } /[A-Za-z]/ { entry = entry $0 " " } END { print entry }' "$TMPDIR/rclone.log" |
		sed -E 's|^[0-9/]+ [0-9:]+ ([A-Z]+ ?: )?||; s/(RequestID|HostID): [^,]*, //g; s/ *(<\?xml.*)?$//
			s/^Failed to [a-z]+: (failed to prepare upload: )?//; s/(operation|https response|api) error //g
			s|[A-Z]+ https?://[^ ]+ RESPONSE|RESPONSE|'
}

# Object stores show a file only when it is whole. Elsewhere rclone uploads to NAME.*.partial, and renames that.
upload() { remote copyto --no-check-dest "$1" "$folder$2" || fail "cannot upload: $(remote_words)"; } # FILE NAME

# Exit code 3: the folder does not exist, as before the first upload, or with a mistyped bucket. Sets no_folder to rclone's words.
list_files() {
	no_folder=
	remote lsf --files-only --format sp --separator ' ' "$folder" >"$TMPDIR/listed" ||
		{ [ $? = 3 ] && no_folder=$(remote_words); }
}

# By a filter, since rclone does not ask whether a path is a file.
read_file() { remote cat "$folder" --max-depth 1 --include "$@"; } # /NAME [OPTION...]

read_remote() { read_file "/$1" || { remote_words >&2 && exit 1; }; } # NAME

# Prints the time in the file like list_claim, and downloads only the start of the file.
read_remote_time() { # NAME
	read_file "/$1" --count 8192 >"$TMPDIR/start" || fail "$(remote_words)"
	echo "saved $1 $(read_meta "$TMPDIR/start" | time_in_id)"
}

# After list_files. With a wrong password rclone skips the names that it cannot decrypt, and succeeds. The name of the folder
# may be encrypted, too; or no name is, and only the content tells.
has_unreadable_files() {
	if grep -q undecryptable "$TMPDIR/rclone.log"; then
		return 0
	fi
	oldest=$(grep -xE '[0-9]+ [a-zTZ0-9.-]+\.snap' "$TMPDIR/listed" | cut -d ' ' -f 2 | sort | head -n 1)
	if [ -n "$oldest" ] && ! read_file "/$oldest" --count 1 >/dev/null && grep -q 'bad password' "$TMPDIR/rclone.log"; then
		return 0
	fi
	rclone listremotes --type crypt 2>/dev/null | grep -qxF "${REMOTE%%:*}:" &&
		remote lsf --dirs-only "${REMOTE%%:*}:" >/dev/null && grep -q undecryptable "$TMPDIR/rclone.log"
}

unreadable='the remote has files that cannot be decrypted: check the password'

# The snapshots of each schedule are judged apart. A release and the limit of holds count only for the pod's own schedule.
list_remote() {
	list_files || fail "$(remote_words)"
	if has_unreadable_files; then
		grep -q '\.snap$' "$TMPDIR/listed" || fail "$unreadable"
		warn "$unreadable"
	fi
	[ -z "$no_folder" ] || fail "$no_folder"
	sed -nE "s/^[0-9]+ ([a-z0-9.-]+)-[0-9TZ-]{18}(-[0-9a-f]{8})?$name_end\$/\\1 \\2/p" "$TMPDIR/listed" | sort -u |
		while read -r owner series; do
			grep -xE "[0-9]+ $owner-[0-9TZ-]{18}$series$name_end" "$TMPDIR/listed" | (
				# shellcheck disable=SC2034
				[ "$series" = "-${SERIES:-}" ] || RELEASED='' MAX_HOLDS=all
				judge
			)
		done
}

# A listing that has failed may lack the proof of a loss, so no part of it is used.
list_before_upload() {
	can_list=yes
	if ! list_files; then
		can_list=
		: >"$TMPDIR/listed"
		[ "${PRUNE_REMOTE:-}" = false ] || warn "cannot list the remote, so no snapshot is removed there: $(remote_words)"
	elif has_unreadable_files; then
		warn "$unreadable"
	fi
}

# Only files of this schedule: other clusters of the same name, or a lost one, may use the same folder.
remote_files() { grep -xE "[0-9]+ $CLUSTER-[0-9TZ-]{18}-$SERIES$name_end${1:-}" "$TMPDIR/listed" || true; } # [SUFFIX]

# rclone has compared the checksums, if the remote has any. The new listing also shows retention what other jobs have done
# during the upload. If it fails, the listing from before the upload is used.
check_upload() {
	[ -n "$can_list" ] || return 0
	cp "$TMPDIR/listed" "$TMPDIR/listed-before"
	list_files || mv "$TMPDIR/listed-before" "$TMPDIR/listed"
	stored=$(awk -v name="$name" '$2 == name { print $1 }' "$TMPDIR/listed")
	[ "${stored:-$bytes}" != "$bytes" ] || return 0
	outcome='was removed'
	echo "$name" >"$TMPDIR/damaged"
	remote delete --files-from-raw "$TMPDIR/damaged" "$folder" || outcome="could not be removed: delete $name"
	fail "the copy in the remote has $stored bytes instead of $bytes, and $outcome"
}

# A newer partial file may be the upload of another job.
abandoned_uploads() {
	remote_files '\.[0-9a-z]+\.partial' | awk -v limit="$CLUSTER-$(name_time "$(abandoned_before)")" '$2 < limit { print $2 }'
}

prune_remote() {
	{
		{ remote_files && echo "$bytes $name"; } | judge "$name" | tee -a "$TMPDIR/verdicts" | names_of surplus
		abandoned_uploads
	} >"$TMPDIR/surplus"
	if [ ! -s "$TMPDIR/surplus" ] || [ "${PRUNE_REMOTE:-}" = false ]; then
		return
	fi
	remote delete --files-from-raw "$TMPDIR/surplus" "$folder" ||
		{ warn "cannot remove old snapshots from the remote: $(remote_words)" && return; }
	sed 's/.*/removed & from the remote/' "$TMPDIR/surplus"
}

# The directory of the pod to which the remote leads, also through crypt or alias: rclone's log names each that it wraps.
local_directory() {
	{
		printf '%s\n' "$folder"
		rclone -vv backend features "$folder" 2>&1 | sed -n 's/.*Creating backend with remote "\(.*\)"$/\1/p'
	} | while read -r inner; do
		rclone backend features -- "$inner" 2>/dev/null </dev/null |
			awk -F '"' '$2 == "Root" { root = $4 } /"IsLocal": true/ { print root }'
	done | head -n 1
}

in_pod='the remote leads to a directory of the pod, and is lost with it'

# The Secret may have changed since the try. A volume that the user has added, such as one of NFS, outlives the pod.
check_outside_pod() {
	directory=$(local_directory)
	[ -n "$directory" ] || return 0
	case $(df -P "$directory" | awk 'END { print $6 }') in
	/ | /dev | /dev/shm | "$TMPDIR") fail "$in_pod: $directory" ;;
	esac
}

# Before a schedule is made. Credentials that may only add files also work. A locked bucket takes each name once.
try_remote() {
	directory=$(local_directory) file=$CLUSTER-$SERIES-$(random_id).test
	[ -z "$directory" ] || fail "$in_pod: $directory"
	echo 'kubectl consul snapshot schedule has tried to write here.' >"$TMPDIR/$file"
	upload "$TMPDIR/$file" "$file"
	if ! list_files; then
		warn "these credentials cannot list the snapshots, so list and fetch need others: $(remote_words)"
	elif ! grep -qF "$file" "$TMPDIR/listed"; then
		warn 'the remote has taken a file, but does not list it'
	elif has_unreadable_files; then
		warn "$unreadable"
	elif ! read_file "/$file" >/dev/null; then
		warn "these credentials cannot read the snapshots, so fetch needs others: $(remote_words)"
	fi
	if ! echo "$file" | remote delete --no-traverse --files-from-raw - "$folder" && [ "${PRUNE_REMOTE:-}" != false ]; then
		warn "the jobs cannot remove old snapshots, and $file stays: $(remote_words)"
		warn 'if the bucket removes old files itself, add --prune-remote=false'
	fi
}
