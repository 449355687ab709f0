# shellcheck shell=bash disable=SC2154 # the file that uses this sets $users
# Runs real Patroni and PostgreSQL from Debian's packages in the namespace $users, with a client that writes all the time.
# Patroni's scope is "pg", its members are pg-0 and pg-1, and its leader lock is the key service/pg/leader.
# Source this file after lib.sh and after the_rest_is_long, because the first use downloads packages and builds an image.

[ -z "${E2E_KUBECONFIG:-}" ] || { echo '# skipped: Patroni runs only in the lab' && exit 0; }
patroni_image=$(tests/e2e/support/patroni/get 2>"$scratch/patroni-image") || { cat "$scratch/patroni-image"; exit 1; }

# Prints Patroni's configuration. It says nothing about Consul, and keeps Patroni's default timeouts.
patroni_config() {
	cat <<END
scope: pg
restapi:
  listen: 0.0.0.0:8008
postgresql:
  listen: 0.0.0.0:5432
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /var/lib/pg/data
  pgpass: /tmp/pgpass
  authentication:
    superuser: {username: postgres, password: only-for-tests}
    replication: {username: standby, password: only-for-tests}
  parameters: {unix_socket_directories: /tmp, shared_buffers: 16MB, jit: false, fsync: false}
bootstrap:
  initdb: [no-locale, no-sync, data-checksums]
  pg_hba:
  - host all postgres all scram-sha-256
  - host replication standby all scram-sha-256
  dcs:
    postgresql: {use_pg_rewind: true}
END
}

# Prints the StatefulSet and its Service as a List in JSON. POD_SPEC is a file with a part of a pod spec in YAML, in the form
# that `client app` prints: its first container says how Patroni reaches Consul. CONFIG is added to Patroni's configuration.
patroni_manifest() { # POD_SPEC [CONFIG]
	kubectl create --dry-run=client -o json -f - <<END |
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pg, namespace: $users}
spec:
  replicas: 2
  serviceName: pg
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: pg}}
  template:
    metadata: {labels: {app: pg}}
    spec:
$(sed 's/^/      /' "$1")
END
		jq --arg image "$patroni_image" --arg config "$(patroni_config)"$'\n'"${2:-}" '
			def field($name; $path): {name: $name, valueFrom: {fieldRef: {fieldPath: $path}}};
			.spec.template.spec |= (
				.terminationGracePeriodSeconds = 5 |
				.volumes += [{name: "pg", emptyDir: {}}] |
				.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution =
					[{labelSelector: {matchLabels: {app: "pg"}}, topologyKey: "kubernetes.io/hostname"}] |
				.containers[0] |= (
					.image = $image |
					.command = ["dumb-init", "sh", "-c", "echo \"$0\" >/tmp/pg.yml && exec patroni /tmp/pg.yml", $config] |
					.volumeMounts += [{name: "pg", mountPath: "/var/lib/pg"}] |
					.env += [field("PATRONI_NAME"; "metadata.name"), field("PG_IP"; "status.podIP"),
						{name: "PATRONI_POSTGRESQL_CONNECT_ADDRESS", value: "$(PG_IP):5432"},
						{name: "PATRONI_RESTAPI_CONNECT_ADDRESS", value: "$(PG_IP):8008"}])) |
			{apiVersion: "v1", kind: "List", items: [.,
				{apiVersion: "v1", kind: "Service", metadata: {name: "pg"}, spec: {clusterIP: "None", selector: {app: "pg"}}}]}'
}

# Prints the members as Patroni's REST API lists them, one per line: NAME ROLE STATE TIMELINE.
patroni_members() {
	kubectl -n "$users" exec pg-0 -- busybox wget -q -O - http://127.0.0.1:8008/cluster |
		jq -r '.members[] | "\(.name) \(.role) \(.state) \(.timeline)"'
}
patroni_primary() { patroni_members | awk '$2 == "leader" && $3 == "running" { print $1 }' | grep .; }
patroni_is_up() { [ "$(patroni_members | awk '$3 == "running" { print $2 }' | sort | xargs)" = 'leader replica' ]; }

# Starts both members, and waits until one is the primary and the other is its replica. Prints their logs if that fails.
patroni_start() { # POD_SPEC [CONFIG]
	patroni_manifest "$@" | kubectl -n "$users" apply -f - || return
	until_true 600 patroni_is_up || { kubectl -n "$users" logs -l app=pg --prefix --tail 15; false; }
}

# Starts the client, and waits for its first successful write.
patroni_writer_start() {
	kubectl -n "$users" run pg-writer --image "$patroni_image" --restart Never --command -- \
		dumb-init python3 -c "$(<tests/e2e/support/patroni/writer.py)" pg-0.pg,pg-1.pg &&
		until_true 600 patroni_writes_after 0
}

# Prints the client's attempts after the first COUNT, one per line: "ok MEMBER ROW" or "failed REASON".
patroni_attempts() { kubectl -n "$users" logs pg-writer | tail -n "+$((${1:-0} + 1))"; } # [COUNT]

# Succeeds if there are attempts after the first COUNT, and the newest one was successful.
patroni_writes_after() { [[ $(patroni_attempts "$1" | tail -n 1) == ok* ]]; } # COUNT
