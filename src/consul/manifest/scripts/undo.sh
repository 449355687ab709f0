# shellcheck shell=sh disable=SC2154
# These functions store and remove the undo copies that `snapshot restore` saves (tasks/backup/storage/undo.h). The plugin runs
# them in a temporary pod. Standard input never ends, so the size of a copy is an argument.

# BusyBox's head copies one byte at a time, so it reads only the last partial block.
read_input() { # BYTES
	dd bs=1M count=$(($1 / 1048576)) iflag=fullblock 2>/dev/null && head -c $(($1 % 1048576))
}

receive_copy() { # FILE BYTES
	said=$(read_input "$2" | dd of="$1" bs=1M conv=fsync 2>&1) && [ "$(stat -c %s "$1")" = "$2" ] && return
	rm -f "$1"
	fail "the copy is incomplete: $said"
}

# A copy must leave room for the next job's snapshot, because that job would otherwise remove a backup.
store_claim_copy() { # NAME BYTES
	umask 077
	[ "$(free_kib)" -ge $(($2 / 512 + 16)) ] || fail 'the PVC has no room for the copy in addition to the next backup'
	partial=$CLAIM/.incoming-$(random_id)
	receive_copy "$partial" "$2"
	mv "$partial" "$CLAIM/$1"
}

store_remote_copy() { # NAME BYTES
	receive_copy "$TMPDIR/copy" "$2"
	upload "$TMPDIR/copy" "$1"
	check_outside_pod
}

remove_claim_copy() { rm -f "$CLAIM/$1"; } # NAME

remove_remote_copy() { # NAME
	echo "$1" | remote delete --no-traverse --files-from-raw - "$folder" || fail "$(remote_words)"
}
