# shellcheck shell=sh disable=SC2154
# These functions access the remote storage REMOTE using rclone. The user's Secret can override each of these variables.
: "${RCLONE_RETRIES:=1}" "${RCLONE_LOW_LEVEL_RETRIES:=3}" "${RCLONE_CONTIMEOUT:=15s}" "${RCLONE_TIMEOUT:=2m}"
: "${RCLONE_CONFIG:=$REMOTE_SETTINGS/rclone.conf}" "${RCLONE_CACHE_DIR:=$TMPDIR/cache}"
export RCLONE_RETRIES RCLONE_LOW_LEVEL_RETRIES RCLONE_CONTIMEOUT RCLONE_TIMEOUT RCLONE_CONFIG RCLONE_CACHE_DIR

# Without these settings, rclone would try to create the bucket, which most credentials do not allow.
: "${RCLONE_S3_NO_CHECK_BUCKET:=true}" "${RCLONE_GCS_NO_CHECK_BUCKET:=true}" "${RCLONE_AZUREBLOB_NO_CHECK_CONTAINER:=true}"
export RCLONE_S3_NO_CHECK_BUCKET RCLONE_GCS_NO_CHECK_BUCKET RCLONE_AZUREBLOB_NO_CHECK_CONTAINER

# Write-only credentials cannot send a HEAD request after the upload, and S3 verifies the MD5 sum itself. Credentials
# that are limited to one folder cannot check whether that folder is a file. A Google Cloud bucket with uniform access
# rejects ACLs on individual files.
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

# Prints the last log entry of a failed rclone command as one line, without the timestamp, request IDs and boilerplate.
remote_words() {
	awk '/^[0-9\/]+ [0-9:]+ |^rclone was ended/ { entry = "" } /[A-Za-z]/ { entry = entry $0 " " } END { print entry }' "$TMPDIR/rclone.log" |
		sed -E 's|^[0-9/]+ [0-9:]+ ([A-Z]+ ?: )?||; s/(RequestID|HostID): [^,]*, //g; s/ *(<\?xml.*)?$//
			s/^Failed to [a-z]+: (failed to prepare upload: )?//; s/(operation|https response|api) error //g
			s|[A-Z]+ https?://[^ ]+ RESPONSE|RESPONSE|'
}

# Object stores list a file only when it is complete. On other backends, rclone uploads to NAME.*.partial, and then
# renames the file.
upload() { remote copyto --no-check-dest "$1" "$folder$2" || fail "cannot upload: $(remote_words)"; } # FILE NAME

# rclone exits with code 3 if the folder does not exist, for example before the first upload, or if the bucket name is
# mistyped. In that case, this function sets no_folder to rclone's message.
list_files() {
	no_folder=
	remote lsf --files-only --format sp --separator ' ' "$folder" >"$TMPDIR/listed" ||
		{ [ $? = 3 ] && no_folder=$(remote_words); }
}

# The file is selected using a filter, because rclone is configured not to check whether a path is a file.
read_file() { remote cat "$folder" --max-depth 1 --include "$@"; } # /NAME [OPTION...]

read_remote() { read_file "/$1" || { remote_words >&2 && exit 1; }; } # NAME

# Prints the time that is stored in the snapshot, in the same format as list_claim. Downloads only the start of the
# file.
read_remote_time() { # NAME
	read_file "/$1" --count 8192 >"$TMPDIR/start" || fail "$(remote_words)"
	echo "saved $1 $(read_meta "$TMPDIR/start" | time_in_id)"
}

# Succeeds if the remote has files that cannot be decrypted. Call this after list_files. With a wrong password, rclone
# skips the names that it cannot decrypt, and still succeeds. The folder's name might also be encrypted. If no names are
# encrypted, only reading a file reveals the problem.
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

# The snapshots of each schedule are evaluated separately. RELEASED and MAX_HOLDS apply only to the pod's own schedule.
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
	grep -xE '[0-9]+ [a-zTZ0-9.-]+\.undo\.snap' "$TMPDIR/listed" || true
}

# A failed listing is discarded completely, because it might be missing the snapshot that proves a loss.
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

# Prints only the files of this schedule. Other clusters with the same name, including a lost cluster, might use the
# same folder.
remote_files() { grep -xE "[0-9]+ $CLUSTER-[0-9TZ-]{18}-$SERIES$name_end${1:-}" "$TMPDIR/listed" || true; } # [SUFFIX]

# Prints the series in which the plugin looks for this installation's newest snapshot. Call this after list_remote.
current_series() { if [ -n "$(remote_files)" ]; then echo "$SERIES"; else echo "${FORMER_SERIES:-$SERIES}"; fi; }

# Checks the size of the uploaded file. rclone has already compared the checksums, if the remote supports them. The new
# listing also lets the retention logic see what other jobs did during the upload. If the listing fails, the listing
# from before the upload is used.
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

# Prints only old partial files, because a recent partial file might be another job's upload in progress.
abandoned_uploads() {
	remote_files '\.[0-9a-z]+\.partial' | awk -v limit="$CLUSTER-$(name_time "$(abandoned_before)")" '$2 < limit { print $2 }'
}

prune_remote() {
	if [ -n "${SHARES_SERIES:-}" ] && [ -z "${OWN_SERIES:-}" ]; then
		warn 'other installations may use the same series, so no snapshot is removed from the remote. Run deploy --secrets=only'
		return
	fi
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

# Prints the directory in the pod that the remote points to, or nothing if the remote is not local. It follows crypt and
# alias remotes, using rclone's log, which lists each wrapped remote.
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

# This check is repeated in each job, because the Secret might have changed since try_remote ran. A volume that the user
# has added, such as an NFS volume, is accepted because it outlives the pod.
check_outside_pod() {
	directory=$(local_directory)
	[ -n "$directory" ] || return 0
	case $(df -P "$directory" | awk 'END { print $6 }') in
	/ | /dev | /dev/shm | "$TMPDIR") fail "$in_pod: $directory" ;;
	esac
}

# Tests the remote before a schedule is created. Credentials that can only add files are accepted. The test file has a
# random name, because a bucket with object locking accepts each name only once.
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
