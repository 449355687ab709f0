# shellcheck shell=sh
# These functions summarize a snapshot's contents for its file name (consul/model/journal/stored.h), in the format
# "kKEYS-sSERVICES-tTOKENS-iINDEX,SERVERS".

# meta.json is the first file of the archive.
read_meta() { gzip -dc <"$1" 2>/dev/null | head -c 8192 | tr -cd ' -~'; } # FILE

meta_number() { read_meta "$1" | grep -oE "\"$2\":[0-9]+" | sed -n '1s/.*://p'; } # FILE NAME

# Reads meta.json or the output of `consul snapshot inspect`, and prints the snapshot's Unix time, or nothing. The time
# comes from the Raft snapshot ID, TERM-INDEX-MILLISECONDS. All commands show this time as "saved"
# (tasks/backup/snapshot/verify.c).
time_in_id() { grep -oE 'ID[": ]+[0-9]+-[0-9]+-[0-9]{4,}' | sed -n '1s/.*-\([0-9]*\)[0-9][0-9][0-9]$/\1/p'; }

saved_time() { # FILE
	if command -v gzip >/dev/null; then
		read_meta "$1" | time_in_id
	else
		consul snapshot inspect "$1" | time_in_id
	fi
}

# Prints the first six hex digits of each of the first three node IDs in the input.
short_ids() { grep -oE '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}' | head -n 3 | cut -c 1-6 | tr -d '\n'; }

# Counts the keys, services and tokens in the raw data, because `consul snapshot inspect` does not count services, and
# counts no records at all before 1.9. Each of the three record types has a field that no other type has. MessagePack
# writes a length byte before each field name, and tr converts those bytes to newlines. A deleted key has a tombstone
# for 15 minutes, which must be subtracted. A tombstone looks like a key record with a CreateIndex of 0 before its
# Flags.
count_members() { # FILE
	gzip -dc <"$1" | tr '\000\245.\n\251\252\253\261' '..,,\n' | cut -c 1-18 |
		grep -F -e LockIndex -e EnableTag -e AccessorI -e CreateIndex..Flags | awk '{ seen[substr($0, 1, 9)]++ } END {
			keys = seen["LockIndex"] - seen["CreateInd"]
			printf "k%d-s%d-t%d", (keys > 0 ? keys : 0), seen["EnableTag"], seen["AccessorI"] }'
}

# Gets the counts from `consul snapshot inspect`, for images that do not contain gzip.
ask_consul() { # FILE
	consul snapshot inspect "$1" | awk '!($1 in seen) { seen[$1] = $2 } END {
		if ("Register" in seen) { seen["KVS"] += 0; seen["ACLToken"] += 0 }
		printf "k%s-s-t%s-i%s,", seen["KVS"], seen["ACLToken"], seen["Index"] }'
	consul operator raft list-peers | short_ids
}

describe() { # FILE
	if command -v gzip >/dev/null; then
		echo "$(count_members "$1")-i$(meta_number "$1" Index),$(read_meta "$1" | sed 's/state\.bin.*//' | short_ids)"
	else
		ask_consul "$1"
	fi
}
