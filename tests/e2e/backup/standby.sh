#!/usr/bin/env bash
# The cold standby of src/manual/peering.md: a second cluster restores from the remote of an original that keeps running.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"
# shellcheck source=tests/e2e/support/backup/lib.sh
source "$(dirname "$0")/../support/backup/lib.sh"

new_site() { # NAME
	new_namespace "$1"
	given write_secret right
	given deploy_plain --replicas 1 --no-backups
	given succeeds snapshot schedule --to "$remote" --remote-secret backup --schedule '0 0 1 1 *' --keep 1
}
new_site original
original=$namespace
new_site standby
standby=$namespace

# Sets $saved to the time of the original's new snapshot.
write_and_back_up() { # VALUE
	namespace=$original
	read_token
	eventually consul_in consul-0 kv put color "$1" && succeeds snapshot schedule --now &&
		saved=$(grep -oE -m 1 '^snapshot [0-9T:-]+Z' <<<"$out"$'\n'"$err" | cut -d ' ' -f 2)
}
refreshes_to() { # VALUE
	namespace=$standby
	succeeds snapshot list && grep "^$saved" <<<"$out" && succeeds snapshot restore "$saved" --restore-acls --yes &&
		read_token && [ "$(answer_of consul_in consul-0 kv get color)" = "$1" ]
}

given write_and_back_up red
check "the standby restores the original's snapshot" refreshes_to red
given write_and_back_up blue
check 'the same commands refresh the standby' refreshes_to blue

of_original=$(in_bucket)
given succeeds snapshot schedule --now
given succeeds snapshot schedule --now
check "the standby's jobs keep the original's snapshots" prints_nothing comm -23 <(echo "$of_original") <(in_bucket)
