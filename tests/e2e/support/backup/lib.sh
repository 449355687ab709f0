# shellcheck shell=bash disable=SC2154
# What the tests of backups share, after lib.sh: SeaweedFS as an S3 server in the namespace $store, and real rclone in an image
# that has the name of the public one.

the_rest_is_long 'backups with rclone and an S3 server'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo '# skipped: rclone and the S3 server run only in the lab' && exit 0; }
rclone_image=$("$KUBECTL_CONSUL" snapshot schedule --help | grep -oE 'docker.io/rclone/rclone:[0-9.]*[0-9]')
rclone=$(tests/e2e/support/client/get rclone "${rclone_image##*:}") || { echo "# skipped: all of it, because $rclone" && exit 0; }
weed=$(tests/e2e/support/client/get weed) || exit 1
tests/lab/lab image rclone "$rclone" "$rclone_image" 2>/dev/null || exit 1

new_namespace store
store=$namespace
remote=backup:bucket/consul

# The second container gives its file /served/v1/snapshot to jobs, in the place of a server.
kubectl -n "$store" create -f - >/dev/null <<END
apiVersion: v1
kind: ConfigMap
metadata: {name: s3}
data:
  s3.json: |
    {"identities": [
      {"name": "test", "credentials": [{"accessKey": "test", "secretKey": "right"}], "actions": ["Admin"]},
      {"name": "writer", "credentials": [{"accessKey": "writer", "secretKey": "right"}], "actions": ["Write"]},
      {"name": "folder", "credentials": [{"accessKey": "folder", "secretKey": "right"}],
       "actions": ["Read:bucket/team/*", "Write:bucket/team/*", "List:bucket"]}]}
---
apiVersion: v1
kind: Service
metadata: {name: s3}
spec:
  selector: {app: s3}
  ports: [{name: s3, port: 8333}, {name: http, port: 8500}]
---
apiVersion: v1
kind: Pod
metadata: {name: s3, labels: {app: s3}}
spec:
  terminationGracePeriodSeconds: 1
  enableServiceLinks: false
  containers:
  - name: s3
    image: $E2E_IMAGE
    command: [/weed, server, -dir=/data, -ip=127.0.0.1, -ip.bind=0.0.0.0, -master.telemetry=false, -master.volumeSizeLimitMB=1024,
      -volume.max=30, -s3, -s3.config=/config/s3.json, -s3.port.iceberg=0]
    readinessProbe: {tcpSocket: {port: 8333}, periodSeconds: 2}
    volumeMounts: [{name: weed, mountPath: /weed, readOnly: true}, {name: config, mountPath: /config}, {name: data, mountPath: /data}]
  - name: http
    image: $E2E_IMAGE
    command: [sh, -c, 'mkdir -p /served/v1 && exec httpd -f -p 8500 -h /served']
  volumes:
  - {name: weed, hostPath: {path: "$weed", type: File}}
  - {name: config, configMap: {name: s3}}
  - {name: data, emptyDir: {}}
END
kubectl -n "$store" wait --for=condition=Ready pod/s3 --timeout=5m >/dev/null || exit 1

rclone_conf() { # HOST KEY
	printf '[backup]\ntype = s3\nprovider = SeaweedFS\nendpoint = http://%s:8333\naccess_key_id = test\nsecret_access_key = %s\n' "$1" "$2"
}

# The bucket as this machine sees it, without the plugin.
rclone_conf "$(kubectl -n "$store" get pod s3 -o jsonpath='{.status.podIP}')" right >"$scratch/own.conf"
bucket() { env -u AWS_CA_BUNDLE NO_PROXY='*' no_proxy='*' "$rclone" --config "$scratch/own.conf" "$@"; }
in_bucket() { bucket lsf --files-only "$remote" | sort; }
put_in_bucket() { bucket rcat "$remote/$1" <<<'not ours'; } # NAME
until_true 300 put_in_bucket notes.txt || exit 1

# The Secret "backup" in $namespace.
write_secret() { # KEY [OPTION of kubectl…]
	kube create secret generic backup --from-file=rclone.conf=<(rclone_conf "s3.$store.svc" "$1" && echo "${more_settings:-}") \
		"${@:2}" --dry-run=client -o yaml | kube replace --force -f - >/dev/null
}

# A job of the schedule at once, which is tried only once. FILTER, of jq, changes it.
start_job() { # NAME [FILTER]
	kube create job "$1" --from "cronjob/${servers:-consul}-snapshot" --dry-run=client -o json |
		jq ".spec.backoffLimit = 0 | ${2:-.}" | kube create -f - >/dev/null
}
end_of() { kube get job "$1" -o json | jq -er '.status.conditions[]?.type | select(. == "Complete" or . == "Failed")'; }
job_log() { kube logs --all-containers --ignore-errors --tail -1 -l "job-name=$1"; }
job_ends() { # Complete|Failed NAME [FILTER]
	start_job "${@:2}" && until_true 600 end_of "$2" && job_log "$2"
	[ "$(end_of "$2")" = "$1" ]
}

no_temporary_pods() { local names && names=$(kube get jobs,pods -o name) && ! grep -- -snapshot-tmp- <<<"$names"; }
