# shellcheck shell=sh
# What a snapshot holds, for its name (consul/backup/stored.h): prints "kKEYS-sSERVICES-tTOKENS-iINDEX,SERVERS".

# meta.json is the first file of the archive.
read_meta() { gzip -dc <"$1" 2>/dev/null | head -c 8192 | tr -cd ' -~'; } # FILE

meta_number() { read_meta "$1" | grep -oE "\"$2\":[0-9]+" | sed -n '1s/.*://p'; } # FILE NAME

# Raft names a snapshot TERM-INDEX-MILLISECONDS. Reads meta.json or the output of `consul snapshot inspect`, and prints the
# time in seconds since 1970, or nothing. All commands show this time as "saved" (consul/snapshot/verify.c).
time_in_id() { grep -oE 'ID[": ]+[0-9]+-[0-9]+-[0-9]{4,}' | sed -n '1s/.*-\([0-9]*\)[0-9][0-9][0-9]$/\1/p'; }

saved_time() { # FILE
	if command -v gzip >/dev/null; then
		read_meta "$1" | time_in_id
	else
		consul snapshot inspect "$1" | time_in_id
	fi
}

# Of the node IDs in the text, the first six digits of three.
short_ids() { grep -oE '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}' | head -n 3 | cut -c 1-6 | tr -d '\n'; }

# `consul snapshot inspect` does not count services, and before 1.9 no records. Each of the three types of record has a
# member that no other has. MessagePack puts one byte with the length before its name: these bytes become line ends.
# For 15 minutes a deleted key has a tombstone: a record like that of a key, with a CreateIndex of 0 before its Flags.
count_members() { # FILE
	gzip -dc <"$1" | tr '\000\245.\n\251\252\253\261' '..,,\n' | cut -c 1-18 |
		grep -F -e LockIndex -e EnableTag -e AccessorI -e CreateIndex..Flags | awk '{ seen[substr($0, 1, 9)]++ } END {
			keys = seen["LockIndex"] - seen["CreateInd"]
			printf "k%d-s%d-t%d", (keys > 0 ? keys : 0), seen["EnableTag"], seen["AccessorI"] }'
}

# For an image without gzip.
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
