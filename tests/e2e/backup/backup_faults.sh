#!/usr/bin/env bash
# A schedule with a claim and a remote, and what can go wrong with it: no good copy is removed, no partial one is listed, and
# health tells.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/backup/lib.sh
source "$(dirname "$0")/../support/backup/lib.sh"

new_namespace backup-faults
must_deploy --replicas 1 --yes
for n in 1 2 3; do head -c 400000 /dev/urandom | "$KUBECTL_CONSUL" exec -n "$namespace" kv put "large/$n" - >/dev/null; done
snapshot() { plugin snapshot "$@" -n "$namespace" </dev/null; }
schedule() { snapshot schedule --to "$remote" --remote-secret backup --keep 2 --storage-size 100Mi --schedule '0 0 1 1 *' "$@"; }

schedule
expect 'a missing Secret fails now' 1 'secret "backup" not found'
write_secret wrong
schedule
expect 'so does a wrong key' 1 "$remote" 'SignatureDoesNotMatch'
schedule --to :local:/tmp/backups
expect 'and a directory of the pod' 1 'is lost with it'
check 'no schedule was made' prints_nothing kube get cronjobs -o name

others=(notes.txt consul-2020-01-01T000000Z.snap consul-2020-01-01T000000Z-00000000.verified.snap consul-b-2020-01-01T000000Z.snap)
for other in "${others[@]}"; do put_in_bucket "$other"; done
write_secret right
schedule
expect 'with the right key it is made' 0 '^cronjob.batch/consul-snapshot created$'
check 'the try has left no file' test "$(in_bucket)" = "$(printf '%s\n' "${others[@]}" | sort)"
for name in first second third; do check "the $name job succeeds" job_ends Complete "$name"; done

# PLACE NAME of each snapshot of this schedule.
listed() {
	snapshot list -o json
	jq -r --argjson others "$(printf '%s\n' "${others[@]}" | jq -Rs 'split("\n")')" \
		'.items[] | select(.name | IN($others[]) | not) | "\(.place) \(.name)"' <<<"$out" | sort
}
good=$(listed)
check 'the newest two are in both places' test "$(grep -c 'verified' <<<"$good")" = 4

# The claim may have a new snapshot as well.
good_ones_stay() {
	local now
	now=$(listed)
	diff <(grep ^remote <<<"$good") <(grep ^remote <<<"$now") && [ -z "$(comm -23 <(echo "$good") <(echo "$now"))" ]
}
health_says() { plugin health -n "$namespace"; sed -zE 's/\n +/ /g' <<<"$out" | grep -E -- "$1"; }
fault() { # WHAT PATTERN
	check "$1: health tells" until_true 120 health_says "CON546 .*has not succeeded.*$2"
	check "$1: the good copies stay, and the remote has no other" good_ones_stay
}

kubectl -n "$store" patch service s3 -p '{"spec": {"selector": {"app": "none"}}}' >/dev/null
is_refused() { in_pod consul-0 sh -c "! nc -w 3 s3.$store.svc 8333"; }
until_true 120 is_refused </dev/null
check 'the store is down: the job fails' job_ends Failed down
snapshot list
expect 'list shows the claim, and says what it cannot read' 1 'Warning: cannot read backup:bucket/consul' ' claim +yes '
kubectl -n "$store" patch service s3 -p '{"spec": {"selector": {"app": "s3"}}}' >/dev/null
fault 'the store is down' 'cannot upload.*(connection refused|timeout)'

in_claim() { listed | grep -c ^claim; }
before=$(in_claim)
write_secret wrong
check 'the key is wrong: the job fails twice' job_ends Failed wrong '.spec.backoffLimit = 1'
write_secret right
check 'and has added one snapshot to the claim' test "$(in_claim)" = $((before + 1))
fault 'the key is wrong' 'SignatureDoesNotMatch'

write_secret right --from-literal RCLONE_BWLIMIT=1k
start_job cut
in_upload() { kube exec job/cut -c upload -- sh -c "$1"; }
is_sending() { in_upload 'grep -q copyto "/proc/$(pidof rclone)/cmdline" && netstat -tn | grep ":8333 .*ESTABLISHED"'; }
check 'an upload is under way' until_true 300 is_sending
in_upload 'kill -9 $(pidof rclone)'
check 'it is cut off: the job fails' until_true 300 end_of cut
write_secret right
fault 'the upload is cut off' 'cannot upload: .*signal 9'

# No real server gives such snapshots: a web server stands in.
snapshot save "$scratch/good.snap"
serve() { # record|type
	tests/e2e/support/backup/spoil.py "$1" <"$scratch/good.snap" >"$scratch/served.snap" &&
		[ "$(kubectl -n "$store" exec -i s3 -c http -- sh -c 'tee /served/v1/snapshot | sha256sum' <"$scratch/served.snap")" = \
			"$(sha256sum <"$scratch/served.snap")" ]
}
from_stand_in=".spec.template.spec.initContainers[0].env |= map(select(.name == \"CONSUL_HTTP_ADDR\").value = \"http://s3.$store.svc:8500\")"
check 'a spoiled snapshot is served' until_true 120 serve record
check 'the snapshot does not verify: the job fails' job_ends Failed spoiled "$from_stand_in"
fault 'the snapshot does not verify' 'does not verify: panic: failed to restore snapshot'

check 'a snapshot of a future Consul is served' until_true 120 serve type
check 'servers that are newer than the job: it succeeds' job_ends Complete newer "$from_stand_in"
check 'with a warning in health' until_true 120 health_says 'CON546 .*has a warning.*not verified'
now=$(listed)
check 'it has removed nothing' test -z "$(comm -23 <(echo "$good") <(echo "$now"))"
check 'and its snapshot is listed as not verified' test "$(grep -vc verified <<<"$now")" = 2

schedule --keep 1
check 'a job verifies its snapshot again' job_ends Complete last
check 'one is left in each place' test "$(listed | grep -c verified) $(listed | wc -l)" = '2 2'
is_quiet() { plugin health -n "$namespace" -o wide; [[ $out != *CON546* && $out == *CON540* ]]; }
check 'and health has no warning' until_true 120 is_quiet
check 'other files in the bucket have stayed' test -z "$(printf '%s\n' "${others[@]}" | sort | comm -23 - <(in_bucket))"

# The manual's way to encrypt.
more_settings="[secret]
type = crypt
remote = backup:bucket/encrypted
password = $("$rclone" obscure 'a long password')"
write_secret right
schedule --to secret: --storage-size 0
expect 'a remote that encrypts, without a claim' 0 '^cronjob.batch/consul-snapshot configured$'
check 'its job succeeds' job_ends Complete encrypted
check 'the bucket cannot read it' test "$(bucket cat backup:bucket/encrypted | head -c 6)" = RCLONE
snapshot fetch "$scratch/decrypted.snap"
expect 'fetch can' 0 '^keys +3$'
more_settings="${more_settings%password*}password = $("$rclone" obscure 'another password')" write_secret right
snapshot list
expect 'a wrong password does not look like an empty bucket' 1 'check the password'
write_secret right

plugin deploy -n "$namespace" --show-values=all
echo "$out" >"$scratch/cluster.yaml"
plugin diff -n "$namespace" --values "$scratch/cluster.yaml"
expect 'the values have the whole schedule' 0
sed -i "s|^  to: .*|  to: $remote|" "$scratch/cluster.yaml"
plugin diff -n "$namespace" --values "$scratch/cluster.yaml"
expect 'diff shows another remote' 1 "snapshotSchedule.to: secret: -> $remote"
plugin deploy -n "$namespace" --values "$scratch/cluster.yaml" --timeout 6m
expect 'deploy tries and applies it' 0 "Testing access to $remote" 'cronjob.batch/consul-snapshot configured'
check 'no temporary pod is left' until_true 120 no_temporary_pods
