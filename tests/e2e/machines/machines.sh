#!/usr/bin/env bash
# `client machine`: a real agent in a network namespace that has a route to the nodes and none to the pods.
#
# Host ports allow only one server on each node. On a lab with five nodes (LAB_NODES=5), the cluster is scaled to 5 and back
# with nodeAddresses. With fewer nodes, it is scaled to 1 and back instead.
# shellcheck source=tests/e2e/lib.sh
. tests/e2e/lib.sh
# shellcheck source=tests/e2e/support/client/machine.sh
. tests/e2e/support/client/machine.sh

the_rest_is_long 'a machine outside Kubernetes'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo '# skipped: only the lab can connect a network namespace to its nodes' && exit 0; }

written=$scratch/workstation/vm1
gossip_port=$((21000 + $$ % 2000 * 4))
nodes=$(kubectl get nodes -o name | wc -l)

ours() { plugin "$1" -n "$namespace" "${@:2}" </dev/null; }

# ------------------------------------------------------------------------------------------------ the machine

resolves() { # NAME ADDRESS: the agent's DNS server returns this address.
	on_machine python3 - "$1" "$2" <<'END'
import socket, sys
name = b"".join(bytes([len(label)]) + label.encode() for label in sys.argv[1].split("."))
client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
client.settimeout(5)
client.sendto(b"\0\1\1\0\0\1\0\0\0\0\0\0" + name + b"\0\0\1\0\1", ("127.0.0.1", 8600))
sys.exit(socket.inet_aton(sys.argv[2]) not in client.recv(512))
END
}

# Each round uses new values, so that neither the catalog nor a cache can answer from an earlier round.
round=0
exchanges_services() {
	local web=192.0.2.$round
	consul_in consul-0 services register -name web -address "$web" -port 80 &&
		machine_api agent/service/register -X PUT -d "{\"Name\": \"vm1\", \"Port\": 5432, \"Tags\": [\"round-$round\"]}" &&
		resolves web.service.consul "$web" &&
		machine_api "health/service/vm1?passing&consistent&tag=round-$round" | jq -e 'length == 1'
}

works() { # WHEN
	round=$((round + 1))
	if until_true 300 exchanges_services; then
		ok "the machine registers a service and resolves another $1"
	else
		not_ok "the machine registers a service and resolves another $1"
		tail -n 25 "$scratch/agent.log" | sed 's/^/#   /'
	fi
}

# --------------------------------------------------------------------------------------------------- health

machine_findings() {
	ours health -o json
	[ "$code" = 0 ] || echo "exit code $code"
	jq -r '[.. | objects | select(.code? | strings | test("^CON(65|322|606)")) | .code] | unique | join(" ")' <<<"$out"
}
has_findings() { [ "$(machine_findings)" = "$1" ]; }
names_fault() { ours health && grep -q "$1" <<<"$out"; }

# ----------------------------------------------------------------------------------------- node addresses

cat >"$scratch/values.yaml" <<END
nodeAddresses: true
hostPorts: {gossip: $gossip_port, rpc: $((gossip_port + 1)), wanGossip: $((gossip_port + 2)), agentGossip: $((gossip_port + 3))}
END
new_namespace machines
must_deploy --tls --acls --values "$scratch/values.yaml" --timeout 15m
read_token
create_machine consul-0
mkdir "$scratch/workstation"
KUBECTL_CONSUL=$(realpath "$KUBECTL_CONSUL")

ours client machine vm1 "$written"
expect 'the directory has the addresses of the nodes' 0 ":$gossip_port" 'ACL token: created'
check 'the command prints no warning' test -z "$err"
check 'health notes a machine that has not joined' until_true 300 has_findings CON653
check 'the machine has no route to the pods' fails_with 'RTNETLINK answers' \
	on_machine ip route get "$(kube get pod consul-0 -o 'jsonpath={.status.podIP}')"
copy_directory && start_agent
works 'with only the directory'

is_denied() { on_machine curl -sS -m 10 -X PUT -d "$2" "http://127.0.0.1:8500/v1/$1" | grep 'Permission denied'; }
check 'the token cannot register another node' is_denied catalog/register '{"Node": "vm2", "Address": "192.0.2.200"}'
check 'the token cannot register another service' is_denied agent/service/register '{"Name": "web"}'
check 'the token cannot write a key' is_denied kv/key value
check 'health has no finding about a healthy machine' until_true 300 has_findings ''
ours top --sample 1s
expect 'top names the machine that it cannot watch' 0 'requests through the machine vm1'
ours health
expect 'health counts the machine' 0 'machines 1/1 alive'

# The manual's recipe for a service with another name.
ours client app postgres
expect 'client app creates the token for another service' 0
jq -n --arg token "$(secret_of consul-app-postgres CONSUL_HTTP_TOKEN)" '{service: {name: "postgres", port: 5432, token: $token}}' \
	>"$installed/postgres.json"
kill -HUP "$agent_pid"
check 'a service definition with that token is registered' until_true 300 resolves postgres.service.consul "$machine_ip"

size=$((nodes < 5 ? 1 : 5))
ours scale "$size" --yes --force --timeout 15m
expect "scale $size at node addresses" 0
works "after scale $size"
ours scale 3 --yes --timeout 15m
expect 'scale 3 at node addresses' 0
works 'after scale 3'

ours rotate gossip-key
expect 'rotate gossip-key names the machine' 0 'machine vm1'
works 'after rotate gossip-key'

ours rotate ca --pause
expect 'rotate ca prints the steps for the machine' 0 'client machine vm1 --overwrite' SIGHUP
read -ra step < <(grep -o 'client machine vm1 --overwrite.*' <<<"$out")
follow_step() {
	[ "${#step[@]}" -gt 0 ] && (cd "$scratch/workstation" && "$KUBECTL_CONSUL" "${step[@]}") && copy_directory && kill -HUP "$agent_pid"
}
check 'the printed steps succeed' follow_step
ours rotate ca
expect 'rotate ca finishes' 0
check 'rotate ca no longer names the machine' test "${out/vm1/}" = "$out"
# Only a new connection uses the certificates.
ours restart --yes --timeout 20m
expect 'restart after rotate ca' 0
works 'after rotate ca, without a restart of the agent'
stop_agent
start_agent
works 'after a restart of the agent'

# ---------------------------------------------------------------------------------------------- firewalls

block() { on_machine iptables -A INPUT -i eth0 -p "$1" --dport 8301 -j DROP; } # PROTOCOL
check 'health has no finding before the firewall' until_true 300 has_findings ''

block udp
until_true 300 names_fault CON651
expect 'UDP blocked: health names the machine and the cause' 0 'machine vm1' "firewall blocks UDP packets to $machine_ip"
block tcp
until_true 300 names_fault CON650
expect 'UDP and TCP blocked: health names the machine and the cause' 0 'machine vm1' 'blocks TCP and UDP' 'timed out'
on_machine iptables -D INPUT 1
until_true 400 names_fault CON652
expect 'TCP blocked: health names the machine and the cause' 0 'machine vm1' "firewall blocks TCP to $machine_ip"
on_machine iptables -F INPUT
check 'the findings disappear with the firewall' until_true 300 has_findings ''
works 'without the firewall'

# ------------------------------------------------------------------------------ restore, remove, uninstall

machine_token() { jq -r .acl.tokens.agent "$1/agent-secrets.json"; } # DIRECTORY
is_valid() { token=$(machine_token "$1") consul_in consul-0 acl token read -self; }

ours snapshot save "$scratch/before.snap"
ours client machine vm2 "$scratch/vm2"
expect 'a second machine is added after a snapshot' 0
ours snapshot restore "$scratch/before.snap" --yes --no-undo
expect 'snapshot restore keeps the ACLs' 0 'The ACLs stay as they are'
check 'the restore keeps the token that the snapshot lacks' until_true 300 is_valid "$scratch/vm2"

ours client machine vm2 --remove
expect '--remove' 0 revoked
check 'the token is revoked' until_true 300 fails_with 'ACL not found' is_valid "$scratch/vm2"
works 'after a restore and the removal of another machine'

ours uninstall --dry-run
expect 'uninstall names the machine and keeps its record' 0 'lose their servers: vm1\.' configmap/consul-machines
ours client machine vm1 --remove
check 'the record is deleted with the last machine' fails_with NotFound kube get configmap consul-machines
stop_agent
rm -r "$installed" "$written"
drop_namespace

# ------------------------------------------------------------------------------------------ pod addresses

new_namespace machines-pods
must_deploy --tls --acls --replicas 1 --timeout 15m
read_token
ours client machine vm1 "$written"
expect 'without nodeAddresses, the command asks for a route to the pods' 0 'needs a route to the pod network' 'nodeAddresses: true'
on_machine ip route add "$pod_network" via "$router_ip" dev eth0 onlink
copy_directory && start_agent
works 'with a route to the pods'
