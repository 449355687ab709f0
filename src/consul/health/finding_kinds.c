/* The kinds of findings. */
#include "consul/health/finding.h"

const struct finding_kind finding_kinds[] = {
	/* ------------------------------------------------------------------------------- 1xx: pods */
	{ "CON101", "pod-missing", SEVERITY_DEGRADED, "A server's pod does not exist",
	  "The StatefulSet wants this server, but Kubernetes has no pod for it. For a few seconds after a deletion "
	  "or an eviction this is normal. If it lasts, something refuses the pod: a ResourceQuota, an admission "
	  "webhook, Pod Security, or a missing ServiceAccount. The events of the StatefulSet say which.\n\n"
	  "The server is still a voter in raft, so the cluster tolerates fewer other failures. Its data is on its "
	  "claim, and nothing has to be restored: when the pod is back, the server catches up by itself." },
	{ "CON102", "pods-waiting", SEVERITY_DEGRADED, "Servers wait for a pod before them",
	  "The StatefulSet has podManagementPolicy OrderedReady: Kubernetes creates a pod only when all pods with "
	  "lower ordinals are ready. One of them is not, so the servers after it have no pod. Repair that pod; "
	  "Kubernetes then creates the others.\n\n"
	  "In a new cluster this can be a deadlock: if a pod is ready only when there is a leader, the first pod "
	  "never becomes ready, and Kubernetes never creates the servers that are needed to elect a leader. With "
	  "podManagementPolicy Parallel, which `kubectl consul deploy` sets, this cannot happen. The field cannot be "
	  "changed in place: delete the StatefulSet with --cascade=orphan, and create it again." },
	{ "CON103", "pod-unschedulable", SEVERITY_DEGRADED, "No node can run a server's pod",
	  "The scheduler finds no node for this pod. Usual causes: too little free CPU or memory; required "
	  "anti-affinity and fewer nodes than servers; a taint that the pod does not tolerate; or a volume in a "
	  "zone, or on a node, that is gone or cordoned.\n\n"
	  "If the volume is on a node that will never return, the server cannot start anywhere else. If the other "
	  "servers are healthy and have a quorum, `kubectl consul replace POD` gives it a new volume. It then starts "
	  "without data, with a new node id, and copies the data from the leader." },
	{ "CON104", "pod-image", SEVERITY_DEGRADED, "A server's image cannot be pulled",
	  "The node cannot get the container image: the name or tag is wrong, the registry requires credentials "
	  "(imagePullSecrets), or the node cannot reach the registry. The official image `consul` ended with version "
	  "1.15; newer versions are `hashicorp/consul`.\n\n"
	  "If this started with an upgrade, Kubernetes keeps the other servers on the old image until this one is "
	  "ready. Set a correct image in the StatefulSet. A pod that stays in ImagePullBackOff may have to be "
	  "deleted once." },
	{ "CON105", "pod-not-starting", SEVERITY_DEGRADED, "A server's container has not started",
	  "The pod has a node, but its container does not run yet. ContainerCreating is normal for some seconds. If "
	  "it lasts, Kubernetes usually cannot attach a volume (it may still be attached to another node), or the "
	  "network plugin gives the pod no address. CreateContainerConfigError means that a Secret or ConfigMap does "
	  "not exist, or lacks a key." },
	{ "CON106", "pod-ended", SEVERITY_DEGRADED, "A server's pod has ended",
	  "The pod is in phase Failed or Succeeded. Its node ran out of memory or disk and evicted it, or the "
	  "kubelet rejected it. Kubernetes replaces such a pod. If it does not, delete the pod. The claim and its "
	  "data stay." },
	{ "CON107", "pod-crashing", SEVERITY_DEGRADED, "A server's container keeps crashing",
	  "Consul ends soon after each start, or something stops it. Kubernetes waits longer before each new start. "
	  "The last lines of the previous container's log say why. Common causes: an error in the configuration; a "
	  "data directory that the process cannot write to; a wrong gossip key; too little memory (OOMKilled, exit "
	  "code 137); a full volume; and, from Consul 1.15 on, `server_rejoin_age_max`: a server that was away for "
	  "more than a week refuses to start with its old data.\n\n"
	  "In the last case, if the other servers are healthy and have a quorum, run `kubectl consul replace POD`. The "
	  "server then starts without data, and copies it from the leader." },
	{ "CON108", "pod-terminating", SEVERITY_DEGRADED, "A server's pod is being deleted",
	  "A rollout, a drain of the node, or a user deletes this pod. Kubernetes creates it again, with the same "
	  "claim. If the deletion takes much longer than the grace period, the node is probably lost, and Kubernetes "
	  "cannot know whether the process still runs.\n\n"
	  "Do not force the deletion unless you are sure that the node is off: two processes with the same identity "
	  "damage raft." },
	{ "CON109", "pod-not-ready", SEVERITY_DEGRADED, "A server's pod is not ready",
	  "Consul answers, but the pod's readiness probe fails. Services send no traffic to the pod, and rollouts "
	  "and drains wait. No other finding explains it. The pod's events have the output of the probe. The probe "
	  "may lack an ACL token, run a command that is not in the image, or use another port or scheme than the "
	  "agent. A second container that is not ready has the same effect." },
	{ "CON110", "pod-restarted", SEVERITY_WARNING, "A server's container restarted recently",
	  "The server runs, but its container ended a short time ago, and Kubernetes started it again. If this "
	  "happens repeatedly, find the cause: during each restart, for about ten seconds, the cluster tolerates one "
	  "failure less. Exit code 137 means that the process was killed, by the memory limit (OOMKilled) or by a "
	  "liveness probe. A liveness probe that needs a leader is dangerous: when the quorum is lost, it restarts "
	  "every server at once." },
	{ "CON111", "pod-going", SEVERITY_INFO, "A server is being scaled away",
	  "The StatefulSet was scaled down, and Kubernetes removes this pod. When it is gone, the server should be "
	  "`left` and not a raft peer. If it is not, `kubectl consul health` says so, and how to remove it." },
	{ "CON112", "version-too-old", SEVERITY_DEGRADED, "A server's Consul is too old for its data",
	  "A newer version of Consul, or Consul Enterprise, wrote this server's data. The server's present image "
	  "cannot read it, so Consul ends after each start. Nothing is damaged. Do not delete the claim, and do not "
	  "restore a snapshot.\n\n"
	  "Go back to the image that wrote the data: `kubectl consul upgrade --rollback` restores the previous pod "
	  "template, and `kubectl consul upgrade IMAGE` sets an image. Consul does not support downgrades. If "
	  "you need the older version, deploy a new cluster with it, and restore a snapshot that the older version "
	  "saved." },
	{ "CON113", "node-lost", SEVERITY_DEGRADED, "A server's node is lost",
	  "Kubernetes has not heard from the node for some time and reports it as NotReady. The node is off, its "
	  "network is cut, or its kubelet has stopped. Until it returns, `kubectl logs` and `kubectl exec` do not "
	  "work for its pods. When the node is back, the server joins again by itself.\n\n"
	  "Kubernetes cannot know whether the server still runs there, so it does not start it on another node. The "
	  "pod stays, after five minutes as Terminating, until the node returns or is deleted.\n\n"
	  "If the node will never return, make sure that it is off, and delete it. Kubernetes removes its pods "
	  "within a minute or two and starts the server on another node:\n\n"
	  "    kubectl delete node NODE\n\n"
	  "A volume that was on the node is lost with it, and the new pod stays Pending. If the other servers are "
	  "healthy and have a quorum, replace the server. It then starts with a new volume "
	  "and copies the data from the leader:\n\n"
	  "    kubectl consul replace POD -n NAMESPACE" },
	{ "CON114", "data-on-no-volume", SEVERITY_WARNING, "Servers' data is on no volume",
	  "The data directory is in the container's own file system, which Kubernetes erases when the container "
	  "ends. A server that restarts comes back empty and gets its data from the others. If too many servers "
	  "restart at the same time, all data is lost, and nothing can bring it back.\n\n"
	  "Save a snapshot now, with the command that `health` prints. Then mount a PersistentVolumeClaim at the "
	  "data directory (volumeClaimTemplates of the StatefulSet), start the servers with it, and load the "
	  "snapshot with `kubectl consul snapshot restore FILE`.\n\n"
	  "Until then `recover` and `failover` refuse to end such a server, and no other command stops one unless "
	  "enough other servers have the data." },
	{ "CON115", "data-in-pod", SEVERITY_WARNING, "Servers' data is erased with the pod",
	  "The data directory is on a volume that belongs to the pod, such as an emptyDir. It survives a restart of "
	  "the container, but not the end of the pod: a rolling update, a drained node or an eviction erases it. The "
	  "server then comes back empty and gets its data from the others. If too many pods are deleted at the same "
	  "time, all data is lost.\n\n"
	  "Save a snapshot now, with the command that `health` prints, and move the data directory to a "
	  "PersistentVolumeClaim (volumeClaimTemplates of the StatefulSet)." },
	{ "CON116", "claim-being-deleted", SEVERITY_DEGRADED, "The claim with a server's data is being deleted",
	  "The PersistentVolumeClaim was deleted while the server uses it. Kubernetes keeps the claim until the pod "
	  "is deleted. Then it deletes the claim, in most storage classes with its volume, and the server comes back "
	  "empty. A deletion cannot be undone.\n\n"
	  "Save a snapshot first, with the command that `health` prints. Do not delete the pods, and do not drain "
	  "the nodes, before that.\n\n"
	  "With three or more healthy servers, replace those servers. One at a time, each gets a new claim, and its "
	  "data from the leader:\n\n"
	  "    kubectl consul replace POD -n NAMESPACE\n\n"
	  "With fewer servers you must load the data from the snapshot afterwards: `kubectl consul snapshot "
	  "restore FILE`. To keep the volume itself, set the persistentVolumeReclaimPolicy of its PersistentVolume to "
	  "Retain." },
	{ "CON117", "data-volume-unknown", SEVERITY_INFO, "Which volume has a server's data is not known",
	  "The server does not report its data directory, and no volume is mounted at the usual place. The data may "
	  "be on another volume of the pod, or on none. `recover` and `failover` do not end such a server, because "
	  "its data could be erased.\n\n"
	  "Consul reports its data directory only through a tunnel (`--via tunnel`), and only to a token with "
	  "agent:read." },
	{ "CON120", "data-damaged", SEVERITY_DEGRADED, "A server's raft data is damaged",
	  "Consul ends at each start, because it cannot read its own raft log or snapshot. The cause can be a full "
	  "disk, a node that lost power, or a volume that two servers wrote to at the same time. The problem does "
	  "not go away by itself, and another version of Consul does not help.\n\n"
	  "If the other servers have a leader, nothing is lost: the server starts with an empty data directory and "
	  "gets everything from the leader. Without a leader, first use the data of the servers that can still read "
	  "theirs. If no server can, only a snapshot is left: start the servers empty, and restore it with `kubectl "
	  "consul snapshot restore FILE`.\n\n"
	  "With a leader, `kubectl consul replace POD` gives the server a new volume. In any case this prints the "
	  "commands for your cluster, and changes nothing:\n\n"
	  "    kubectl consul recover -n NAMESPACE" },
	{ "CON121", "away-too-long", SEVERITY_DEGRADED, "A server was away for too long",
	  "From version 1.15 on, Consul does not start with the data of a server that was stopped for longer than "
	  "server_rejoin_age_max (168 hours by default). The data is whole. Do not delete it before the cluster has "
	  "a leader.\n\n"
	  "Consul reads the time from the file server_metadata.json in the data directory, and starts without that "
	  "file. This changes nothing, and prints the commands that remove it:\n\n"
	  "    kubectl consul recover -n NAMESPACE" },
	{ "CON122", "peers-file", SEVERITY_DEGRADED, "A server cannot use its raft/peers.json",
	  "A user put the file raft/peers.json into the data directory to recover the cluster. Consul cannot use the "
	  "file, keeps it, and ends at each start. The data is whole.\n\n"
	  "Consul starts again without the file. This changes nothing, and prints the commands that remove it:\n\n"
	  "    kubectl consul recover -n NAMESPACE" },
	{ "CON130", "volume-full", SEVERITY_DEGRADED, "A server's data volume is full",
	  "The server cannot store new log entries. It still answers, and raft still lists it as a voter. When too "
	  "many voters are in this state, no write commits (writes-stalled); a leader in this state steps down. "
	  "Nothing is damaged by itself. Do not delete files in raft/, and do not restart servers: a server may not "
	  "start on a full volume.\n\n"
	  "For a cluster that deploy made, this expands the volumes, or else replaces them one at a time, which needs "
	  "a quorum that can still write:\n\n"
	  "    kubectl consul deploy --storage-size 20Gi -n NAMESPACE\n\n"
	  "For other clusters, if the StorageClass has allowVolumeExpansion, enlarge the claim. Consul goes on by "
	  "itself when the file "
	  "system has grown; `kubectl describe pvc` says if the driver needs a new pod for that:\n\n"
	  "    kubectl patch pvc CLAIM -n NAMESPACE -p "
	  "'{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"20Gi\"}}}}'\n\n"
	  "Else look for files that are not Consul's, and for snapshots that were not completed "
	  "(raft/snapshots/*.tmp), and remove those:\n\n"
	  "    kubectl exec POD -n NAMESPACE -c CONTAINER -- du -ak /consul/data\n\n"
	  "A volume that is no claim, such as an emptyDir, gets its size from the pod template or from the node's "
	  "disk. Save a snapshot before you change the template: new pods start without data." },
	{ "CON131", "volume-filling", SEVERITY_WARNING, "A server's data volume is nearly full",
	  "80 % or more of the file system with the data directory are used. The data is there up to four times: in "
	  "raft's log, in two snapshots, and in the snapshot that is being written. All servers store the same, so "
	  "their volumes become full at about the same time, and then no write commits.\n\n"
	  "Enlarge the volumes now: `kubectl consul explain volume-full`. If a volume is a directory of the node, the "
	  "figure is that of the node's disk." },
	{ "CON132", "memory-near-limit", SEVERITY_WARNING, "A server's memory is near its limit",
	  "The container uses 80 % or more of its memory limit, not counting the cache of files. Consul keeps all data "
	  "in memory, and needs more while it saves or loads a snapshot. At the limit the kernel kills the server "
	  "(OOMKilled). All servers have the same data, so they reach the limit together, and then none of them can "
	  "start.\n\n"
	  "Raise the limit. Kubernetes then replaces the pods one at a time; delete those that are killed at every "
	  "start, if their data is on a claim:\n\n"
	  "    kubectl set resources statefulset/NAME -n NAMESPACE -c CONTAINER --limits=memory=2Gi\n\n"
	  "Make the same change where the StatefulSet comes from: `resources` in the values file of deploy, "
	  "or `server.resources` of the Helm chart. If the container has no limit, its node has too little "
	  "memory: set a request." },
	{ "CON133", "storage-errors", SEVERITY_DEGRADED, "Raft cannot use a server's data volume",
	  "Again and again the server's log says that raft cannot write or read its files, for another reason than a "
	  "full volume. The server still counts as a voter, but may store nothing. Usually its disk fails, or the node "
	  "has mounted the volume read-only after errors; the events of the pod and of the node tell more.\n\n"
	  "If the other servers are healthy, delete the pod, so that the volume is mounted again. If the errors "
	  "return, `kubectl consul replace POD` gives the server a new volume, and its data from the leader." },
	{ "CON134", "out-of-files", SEVERITY_DEGRADED, "A server has too many open files",
	  "Again and again the server's log says `too many open files`. Each connection of a client needs a file "
	  "descriptor, and without one the server can neither accept connections nor save a snapshot. Find the clients "
	  "that hold the connections, and limit them with limits.http_max_conns_per_client and "
	  "limits.rpc_max_conns_per_client. The limit of the process (`ulimit -n`) comes from the node's container "
	  "runtime." },

	/* ----------------------------------------------------------------------------- 2xx: asking */
	{ "CON201", "agent-silent", SEVERITY_DEGRADED, "A server does not answer",
	  "The pod runs, but its Consul agent does not answer, so its state is not known. `health` counts such a "
	  "server as dead. `connection refused` means that the agent does not listen on that port yet, or that it "
	  "uses another port than CONSUL_HTTP_ADDR or the container's ports say. A timeout means that the process "
	  "hangs, that its disk is stuck, or that the node is lost and Kubernetes has not noticed. Ask in the other "
	  "way as well (--via exec or --via tunnel): the answer often shows the cause." },
	{ "CON202", "exec-denied", SEVERITY_DEGRADED, "You may not exec into the pods",
	  "Kubernetes' RBAC does not allow you pods/exec, so `health` could not ask the servers that way. It needs "
	  "at least these rights in the namespace: get and list on statefulsets (apps), list on pods, "
	  "persistentvolumeclaims and poddisruptionbudgets (policy), and get on either pods/portforward or pods/exec "
	  "(from Kubernetes 1.35 on also create). With get on configmaps and services it finds more causes.\n\n"
	  "    kubectl create role consul-health -n NAMESPACE --verb=get,create "
	  "--resource=pods/portforward,pods/exec\n\n"
	  "    kubectl create rolebinding consul-health -n NAMESPACE --role=consul-health --user=USER" },
	{ "CON203", "portforward-denied", SEVERITY_DEGRADED, "You may not forward ports to the pods",
	  "Kubernetes' RBAC does not allow you pods/portforward, and `health` could not ask the servers by exec "
	  "either. It needs one of the two. Port forwarding is better: it starts no process in the container, and is "
	  "many times faster.\n\n"
	  "    kubectl create role consul-health -n NAMESPACE --verb=get,create --resource=pods/portforward\n\n"
	  "    kubectl create rolebinding consul-health -n NAMESPACE --role=consul-health --user=USER" },
	{ "CON204", "acl-denied", SEVERITY_DEGRADED, "Consul's ACLs refuse every question",
	  "The agent answers only with `Permission denied` or an empty list. ACLs are on, and `health` had no token, "
	  "or one without the necessary rules. `health` reads the members, the state of the server itself, and the "
	  "raft configuration. It changes nothing, so it needs no write rule:\n\n"
	  "    node_prefix \"\" { policy = \"read\" }\n    agent_prefix \"\" { policy = \"read\" }\n    operator = "
	  "\"read\"\n\n"
	  "Give a token with --token-file FILE, or with CONSUL_HTTP_TOKEN or CONSUL_HTTP_TOKEN_FILE in the "
	  "environment. If `kubectl consul deploy` has set up the ACLs, the token in the Secret NAME-acl-bootstrap "
	  "is the default; for HashiCorp's chart, that in PREFIX-bootstrap-acl-token. It allows everything. To use it, "
	  "a user needs get on that Secret:\n\n"
	  "    kubectl create role consul-token -n NAMESPACE --verb=get --resource=secrets "
	  "--resource-name=NAME-acl-bootstrap\n\n"
	  "    kubectl create rolebinding consul-token -n NAMESPACE --role=consul-token --user=USER\n\n"
	  "Without any of these, `--via exec` (which `--via auto` also tries) uses the token that the container's "
	  "own environment has as CONSUL_HTTP_TOKEN.\n\n"
	  "`ACL not found` means that Consul does not know the token: it was deleted, or belongs to another cluster. "
	  "If it is the token of the Secret, the set-up of the ACLs is not complete, or the ACLs were reset: "
	  "`kubectl consul deploy` completes it.\n\n"
	  "If every management token is lost, the leader gives a new one, and all other tokens stay. POD is the "
	  "leader, "
	  "which `health` names. The first command fails with `reset index: N`; write that number into the data "
	  "directory; the "
	  "third prints the token (SecretID). In a cluster that deploy made, `kubectl consul deploy --reset-acls` does "
	  "this.\n\n"
	  "    kubectl exec POD -n NAMESPACE -- consul acl bootstrap\n\n"
	  "    kubectl exec POD -n NAMESPACE -- sh -c 'echo N >/consul/data/acl-bootstrap-reset'\n\n"
	  "    kubectl exec POD -n NAMESPACE -- consul acl bootstrap\n\n"
	  "A server that has had no leader since it started knows no token at all, because it gets the tokens from "
	  "the other servers. Then the cluster needs a leader first (CON401, CON402). Servers that deploy has set up "
	  "accept a recovery token without a leader. It is in the same Secret, and `kubectl consul` uses it by "
	  "itself. If an earlier version deployed the servers, run `kubectl consul deploy`: they accept the recovery "
	  "token from their next start on." },
	{ "CON205", "acl-limited", SEVERITY_WARNING, "Consul's ACLs refuse some questions",
	  "The token allows some questions and not others, so parts of this report are missing, or come from a less "
	  "exact source. The finding names the rules that are missing, of these:\n\n"
	  "    node_prefix \"\" { policy = \"read\" }\n    agent_prefix \"\" { policy = \"read\" }\n    operator = "
	  "\"read\"\n\n"
	  "Add them to a policy of the token, or give another token: `kubectl consul explain acl-denied`." },
	{ "CON206", "tls-mismatch", SEVERITY_DEGRADED, "HTTP and HTTPS, or certificates, do not match",
	  "The connection to the agent was opened, but only one side speaks TLS, or the certificate is not trusted. "
	  "`health` takes the port and the scheme from CONSUL_HTTP_ADDR, CONSUL_HTTP_SSL and the ports of the "
	  "container. With `--via exec` it uses the container's own environment: that works if `consul members` "
	  "works in the container." },
	{ "CON207", "answer-incomplete", SEVERITY_WARNING, "A server answered only in part",
	  "The server answered one question, but not another, or `health` could not read the answer. The report "
	  "shows the missing part as unknown. An older Consul may not have this endpoint or command; otherwise ask "
	  "again." },
	{ "CON208", "raft-from-self", SEVERITY_INFO, "The raft peers come from the servers' own logs",
	  "The raft endpoint did not answer, so the report shows the peers that each server has in its own log "
	  "(latest_configuration in `consul info`). While the servers are in contact with a leader, these are the "
	  "same peers, but without node names." },
	{ "CON209", "not-checked", SEVERITY_INFO, "Some things were not checked",
	  "`health` could not read these, so it did not check what depends on them. That never changes the verdict, "
	  "and the rest of the report is valid. For the complete report you need list on persistentvolumeclaims and "
	  "poddisruptionbudgets (policy), get on pods/log, get on the Secrets or ConfigMaps with the servers' "
	  "certificates, and for --deep get and create on pods/exec, and a shell in the container." },
	{ "CON210", "client-certificate", SEVERITY_DEGRADED, "Consul requires a client certificate",
	  "The servers have `verify_incoming` (or `verify_incoming_https`, or `tls.https.verify_incoming`) on, and "
	  "no plain HTTP port. They answer only a client with a certificate from their own authority.\n\n"
	  "The consul command in a server's container can use the server's own certificate. `kubectl consul` does "
	  "that by itself, by exec, if the configuration names the files. If it does not, name them in the "
	  "container's environment:\n\n"
	  "    CONSUL_CLIENT_CERT=/path/in/the/container/tls.crt\n    "
	  "CONSUL_CLIENT_KEY=/path/in/the/container/tls.key\n\n"
	  "Or let the servers listen for plain HTTP on their loopback address, which only the pod itself can reach: "
	  "`ports.http = 8500` and `addresses.http = \"127.0.0.1\"`. Then tunnels work, too." },
	{ "CON211", "other-agent", SEVERITY_DEGRADED, "A client agent answers in the server's place",
	  "A Consul client agent answers on the port where `health` asked the server. Usually it runs in the same "
	  "pod for other containers. Its answers say nothing about the server, so `health` counts the server as "
	  "dead.\n\n"
	  "The arguments, the environment and the ConfigMaps of the pod do not show the server's own port. It may be "
	  "in a Secret or in the image. Name it in the server's container, by a variable or a container port:\n\n"
	  "    env: [{name: CONSUL_HTTP_ADDR, value: '127.0.0.1:PORT'}]\n    ports: [{name: http, containerPort: "
	  "PORT}]" },
	{ "CON212", "too-many-connections", SEVERITY_DEGRADED, "A server refuses connections from its own pod",
	  "Consul accepts only http_max_conns_per_client connections from one address (200 by default). The loopback "
	  "address of the pod has used them up, so Consul answers 429 on its HTTP port, and closes connections to its "
	  "HTTPS port. All that comes through a proxy in the pod or through `kubectl port-forward` has that address, "
	  "and so have the probes that run in the container. Blocking queries (watches) each hold a connection.\n\n"
	  "`kubectl consul` then asks by exec, through the pod's own address, for which Consul counts separately. "
	  "Raise the limit in the servers' configuration. For a cluster that deploy made (--set-config replaces your "
	  "earlier settings: deploy lists what would go, and asks):\n\n"
	  "    kubectl consul deploy -n NAMESPACE --set-config 'limits { http_max_conns_per_client = 400 }'\n\n"
	  "In other clusters `consul reload` applies the new limit without a restart." },
	{ "CON220", "proxy-blocks", SEVERITY_DEGRADED, "A proxy blocks exec and port-forward",
	  "Kubernetes answers, but exec and port-forward do not reach the servers. `kubectl exec` and `kubectl "
	  "port-forward` need an HTTP/1.1 upgrade to a WebSocket. A proxy or load balancer in front of the API "
	  "server refuses the upgrade, or drops its headers. Your rights in Kubernetes are not the cause.\n\n"
	  "This shows which server and which proxy (proxy-url) you use. HTTPS_PROXY in the environment counts, "
	  "too:\n\n"
	  "    kubectl config view --minify\n\n"
	  "Use a connection that avoids the proxy, or let the proxy pass on the headers Connection and Upgrade for "
	  "paths that end in /exec and /portforward. `kubectl proxy` refuses exec by default: --reject-paths changes "
	  "that." },

	/* ----------------------------------------------------------------------------- 3xx: gossip */
	{ "CON301", "member-failed", SEVERITY_DEGRADED, "The other servers have a running server as failed",
	  "The server answers `health`, but the other servers cannot reach it by gossip and have it as failed. The "
	  "network drops traffic between the pods: a NetworkPolicy, a firewall between nodes, or a network plugin "
	  "that loses UDP. Gossip needs port 8301, TCP and UDP, in both directions; raft needs port 8300, TCP. After "
	  "some time autopilot removes a failed server from raft, even if it runs." },
	{ "CON302", "member-left", SEVERITY_DEGRADED, "A running server has left the cluster",
	  "The other servers have this server as `left`, although its pod runs. A user ran `consul leave` in it, or "
	  "it is being restarted with leave_on_terminate. A container that starts again joins by retry_join, and "
	  "votes after about ten seconds. If the server stays `left`, retry_join is missing, or does not reach the "
	  "other servers.\n\n"
	  "It is also possible that the server never left. This happens if a server is lost and recreated while "
	  "autopilot or a user forces the lost one to leave: the other servers then have the new one as left. It "
	  "does not vote until it joins once more. `kubectl consul scale` with the present number of servers makes "
	  "it join." },
	{ "CON303", "member-missing", SEVERITY_DEGRADED, "A server is not a member of the cluster",
	  "The server runs and answers, but has not joined the cluster. Its log says why: the names in retry_join do "
	  "not resolve (the headless Service needs publishNotReadyAddresses: true), or the gossip key, the "
	  "datacenter name or the TLS settings differ.\n\n"
	  "retry_join stops after its first success. If that was the server's own address, or a server that ended "
	  "right after, it does not try again. Then run `consul join ADDRESS` in the server, or delete its pod.\n\n"
	  "A server that finds no other server and has `bootstrap` or bootstrap_expect=1 starts a separate cluster. "
	  "Stop it before clients write to it." },
	{ "CON304", "views-disagree", SEVERITY_DEGRADED, "The servers disagree about the members",
	  "`health` asks each server for its member list, and the lists differ. For some seconds after a change this "
	  "is normal, because gossip needs time. If it lasts, the network between some pods is blocked (port 8301, "
	  "TCP and UDP). `kubectl consul health --members` shows which servers see each other." },
	{ "CON305", "leftover-failed", SEVERITY_DEGRADED, "Failed servers that have no pod",
	  "The member list has these servers as failed. They have no pod and will not get one: they were scaled "
	  "away, or had pods with another name. If they are still voters in raft, they count as dead voters, and the "
	  "cluster tolerates fewer failures. Consul itself forgets failed members only after 72 hours.\n\n"
	  "`kubectl consul reap` makes them leave (force-leave) and removes them from raft, one at a time; "
	  "`--dry-run` shows the steps first. It removes servers whose names do not belong to this StatefulSet only "
	  "if you name them: make sure that such a server does not run anywhere. With ACLs it needs a token with "
	  "operator:write." },
	{ "CON306", "leftover-left", SEVERITY_INFO, "Servers that left are still listed",
	  "These servers left the cluster normally, usually in a scale-down. They do not count for the quorum and do "
	  "no harm. Consul forgets them after 72 hours." },
	{ "CON307", "member-elsewhere", SEVERITY_WARNING, "A live server is not one of these pods",
	  "The cluster has a live server that is not a pod of this StatefulSet. It runs on a virtual machine, in "
	  "another namespace, or in another StatefulSet. `health` cannot ask it. While there is a leader, it counts "
	  "such a voter as alive if autopilot finds it healthy (without autopilot: if gossip has it as alive). "
	  "Commands that stop servers count it as dead. If you do not know this server, find out what it is before you "
	  "scale: its address is in the message." },
	{ "CON310", "service-hides-unready", SEVERITY_DEGRADED, "The Service has no names for pods that are not ready",
	  "The servers find each other by the names that the StatefulSet's Service gives to its pods (retry_join). "
	  "Without publishNotReadyAddresses a pod has a name only when it is ready. If a server is ready only when "
	  "there is a leader, a cluster that starts, or restarts as a whole, never gets one.\n\n"
	  "This changes the Service; no server restarts:\n\n"
	  "    kubectl patch service NAME -n NAMESPACE -p '{\"spec\":{\"publishNotReadyAddresses\":true}}'\n\n"
	  "Make the same change in the manifest or chart that the Service comes from." },
	{ "CON311", "node-id-shared", SEVERITY_DEGRADED, "Two servers have the same node id",
	  "Consul identifies a server by its node id, and refuses a second server with the same id. The id is in the "
	  "file node-id in the data directory, so a copied volume has it as well; or it is in the configuration "
	  "(-node-id, node_id), which all pods of a StatefulSet share.\n\n"
	  "Remove it from the configuration, or remove the file in the server that has not joined, and delete its "
	  "pod. The server then creates a new id and gets its data from the leader." },
	{ "CON312", "gossip-key", SEVERITY_DEGRADED, "A server has another gossip key than the cluster",
	  "A server that starts without data takes the gossip key from its configuration (`encrypt`; clusters that "
	  "`kubectl consul deploy` made have it in the Secret NAME-gossip). Later it uses only the keys in its data "
	  "directory (serf/local.keyring). If `consul keyring` changed the cluster's key, but the configuration was "
	  "not changed, a new server cannot join.\n\n"
	  "The command of the finding copies the keys from a server of the cluster, and restarts the pod. Then put "
	  "the key that is in use into the configuration, or the next new server has the same problem. If `kubectl "
	  "consul deploy` made the cluster, this gives all servers and the Secret a new key:\n\n"
	  "    kubectl consul rotate gossip-key -n NAMESPACE" },
	{ "CON313", "gossip-errors", SEVERITY_WARNING, "Gossip fails again and again",
	  "The server's recent log has repeated complaints of gossip, although no server has started meanwhile. Gossip "
	  "needs port 8301 (between datacenters 8302), UDP and TCP, in both directions between all agents, and the "
	  "same gossip key. A server that lacks CPU answers too late, and has to refute that it has failed. If that "
	  "goes on, the others mark it as failed, and autopilot removes it from raft." },
	{ "CON320", "datacenter-lost", SEVERITY_DEGRADED, "Another datacenter is lost",
	  "The WAN pool has failed servers of that datacenter, and no live one; or the primary datacenter has no live "
	  "server there. Requests for that datacenter fail. Without the primary datacenter, ACLs, config entries and "
	  "intentions cannot be changed, and tokens that are not replicated stop working.\n\n"
	  "Check that datacenter with `kubectl consul health`. If it is healthy, the network between the datacenters "
	  "blocks port 8302 (UDP and TCP), or the servers there have new addresses that retry_join_wan does not lead "
	  "to. If it is gone for good, Consul forgets it after 72 hours, or at once with this for each of its servers "
	  "(Consul 1.11 and later):\n\n"
	  "    kubectl consul exec -n NAMESPACE -- force-leave -prune -wan NODE.DATACENTER" },
	{ "CON321", "acl-replication", SEVERITY_DEGRADED, "ACL replication fails",
	  "This is a secondary datacenter, and the last attempt of its leader to copy policies, roles and tokens from "
	  "the primary datacenter has failed. New tokens do not work here, and deleted ones still do.\n\n"
	  "`ACL not found` and `Permission denied` mean that the replication token was deleted, or lacks acl = "
	  "\"write\". Create a new one in the primary datacenter, put it into acl.tokens.replication of these servers, "
	  "and give it to each running server:\n\n"
	  "    kubectl consul exec -n NAMESPACE --pod POD -- acl set-agent-token replication TOKEN\n\n"
	  "Other messages mean that port 8300 of the primary's servers cannot be reached, or that they have no "
	  "leader." },
	{ "CON322", "clients-failed", SEVERITY_WARNING, "Client agents have failed",
	  "These client agents stopped without leaving the cluster, usually with their node. The servers are not "
	  "affected. Consul marks the nodes as critical, but keeps them and their services in the catalog for 72 "
	  "hours; queries that ignore health checks still return them.\n\n"
	  "Remove an agent that will not return. With ACLs this needs operator:write:\n\n"
	  "    kubectl consul exec -n NAMESPACE -- force-leave -prune NODE\n\n"
	  "If nodes come and go by design, set leave_on_terminate and advertise_reconnect_timeout in the clients." },

	/* ------------------------------------------------------------------------------- 4xx: raft */
	{ "CON401", "quorum-lost", SEVERITY_CRITICAL, "Too few voters are alive: no quorum",
	  "More than half of the voters must be alive, and fewer are (`health` counts a server that does not answer "
	  "as dead). Without a quorum Consul accepts no writes, elects no leader, and adds or removes no server. "
	  "Only stale reads work. Nothing is lost as long as the servers' volumes exist.\n\n"
	  "First bring back the servers that can return. With the same claims the cluster recovers by itself as soon "
	  "as a majority runs, even with new addresses. Servers that were scaled away have their data on their "
	  "claims: scale back with `kubectl scale`. Do not delete claims in the meantime.\n\n"
	  "Only if the majority is lost for good, rebuild the cluster from the servers that still have data. What "
	  "only the lost servers had is lost. This changes nothing. It shows which server's data would be used, or "
	  "why it is right to wait:\n\n"
	  "    kubectl consul recover -n NAMESPACE\n\n"
	  "With --yes it tells each server that has data which servers are left (raft/peers.json), restarts their "
	  "processes, and waits for a leader. With --save DIR it keeps a copy of the data first. Servers without "
	  "data join by themselves.\n\n"
	  "It needs a shell in the containers, and pods/exec. If it cannot run, do the same by hand, with Consul 1.0 "
	  "or newer (raft protocol 3). POD is each server that has data in /consul/data, but no server that started "
	  "empty:\n\n"
	  "1. Copy the data of POD, and print its entry: the id and the address that raft will use for it:\n\n"
	  "    kubectl exec POD -n NAMESPACE -c CONTAINER -- tar cf - /consul/data > POD.tar\n\n"
	  "    kubectl exec POD -n NAMESPACE -c CONTAINER -- sh -c 'echo \"{\\\"id\\\":\\\"$(cat "
	  "/consul/data/node-id)\\\",\\\"address\\\":\\\"$(hostname -i):8300\\\",\\\"non_voter\\\":false}\"'\n\n"
	  "2. Write all entries as a list, [{...},{...}], into a file peers.json, and copy the same file into each "
	  "of these pods:\n\n"
	  "    kubectl exec -i POD -n NAMESPACE -c CONTAINER -- sh -c 'cat > /consul/data/raft/peers.json' < "
	  "peers.json\n\n"
	  "3. End the process of each server, one right after the other. Do not delete the pods: they would return "
	  "with other addresses. Consul reads the file when it starts again, and removes it:\n\n"
	  "    kubectl exec POD -n NAMESPACE -c CONTAINER -- kill -QUIT 1" },
	{ "CON402", "no-leader", SEVERITY_CRITICAL, "The cluster has no leader",
	  "Enough voters are alive, but they have no leader. An election takes a few seconds (up to about fifteen "
	  "with raft_multiplier 5, the default): check again. If it lasts: the servers do not reach each other's "
	  "port 8300; their peer sets have old addresses; or the cluster is new and waits for as many servers as "
	  "bootstrap_expect says. Servers without data must all have the same bootstrap_expect.\n\n"
	  "Servers that started before their names resolved may have found only themselves, and do not try again: "
	  "run `consul join` in each of them. `kubectl consul recover` does not help here: if enough voters are "
	  "alive, it refuses, and says what it found." },
	{ "CON403", "leaders-disagree", SEVERITY_CRITICAL, "The servers name different leaders",
	  "The servers do not all follow the same leader. While the leadership changes, this lasts a second or two. "
	  "If it lasts longer, there are two clusters (a server lost its data and bootstrapped alone), or a part of "
	  "the network is cut off.\n\n"
	  "Change nothing before you know which: what clients write to the smaller part will be lost. If the peer "
	  "sets have nothing in common, there are two clusters: stop the one with fewer servers or older data, "
	  "delete its claims, and let its servers join the other one. `kubectl consul recover` refuses here, because "
	  "only you can decide which data is right." },
	{ "CON404", "peers-disagree", SEVERITY_DEGRADED, "The servers disagree about the raft peers",
	  "Not every server has the same set of raft peers. A server that lags behind has an older set, and catches "
	  "up. If it lasts, that server gets no data from the leader (port 8300, TCP), or it belongs to another "
	  "cluster." },
	{ "CON405", "raft-unknown", SEVERITY_DEGRADED, "The raft peers are not known",
	  "No server reported which servers vote, so `health` cannot compute the quorum. The token may lack "
	  "operator:read, or this Consul is older than 0.7 and has no such command. Do not scale or restart servers "
	  "before you know the voters." },
	{ "CON406", "dead-peer", SEVERITY_DEGRADED, "A raft peer belongs to no server",
	  "The peer set has an entry that belongs to none of the servers. If it is a voter, it counts as dead, and "
	  "the cluster tolerates fewer failures. Often it is the old address of a server whose pod was recreated: "
	  "the leader replaces such an entry by itself (raft protocol 3). If it stays, `kubectl consul reap` removes "
	  "it; with ACLs it needs a token with operator:write. While a server is missing, an entry without a name "
	  "may belong to it: reap then removes the entry only if you give its id." },
	{ "CON407", "not-in-raft", SEVERITY_DEGRADED, "A server is not a raft peer",
	  "Gossip has the server as alive, but raft does not have it: it stores no data and does not vote. The "
	  "leader adds every live server within about a minute. It does not if the server has another datacenter, an "
	  "incompatible raft protocol, or an id that raft knows with another address. The leader's log says which." },
	{ "CON408", "not-voter", SEVERITY_DEGRADED, "A server does not vote yet",
	  "The server copies the data but does not vote. Autopilot makes it a voter after it has been stable for "
	  "server_stabilization_time (10 seconds). If it takes much longer, autopilot does not find the server "
	  "stable: it lags, or often loses contact with the leader. Read replicas, and the standby servers of "
	  "redundancy zones (Consul Enterprise), are not meant to vote, and have no such finding." },
	{ "CON409", "no-leader-known", SEVERITY_DEGRADED, "A server knows no leader",
	  "The cluster has a leader, but this server has no contact with it, so requests to this server fail. It "
	  "started a moment ago, or the leader does not reach its port 8300. A server that was cut off asks for an "
	  "election when it returns: the cluster may then have no leader for a moment." },
	{ "CON410", "lag", SEVERITY_WARNING, "A server lags behind the leader",
	  "Its log is further behind the leader's than autopilot tolerates by default (max_trailing_logs, 250 "
	  "entries), or it has not heard from the leader for a while. After a restart this is normal until it has "
	  "caught up. Otherwise its disk or CPU is too slow, or throttled by its limits. Do not rely on this server "
	  "in a failover, and restart no other server before it has caught up." },
	{ "CON411", "redundancy-lost", SEVERITY_DEGRADED, "The cluster tolerates no further failure",
	  "There is a quorum, but no live voter more than that: the next failure stops the cluster. A cluster of "
	  "three or more servers should tolerate at least one failure." },
	{ "CON412", "even-voters", SEVERITY_WARNING, "The number of voters is even",
	  "An even number of voters tolerates no more failures than one voter fewer. Four tolerate one failure, as "
	  "three do, but need three votes instead of two, and have one more server that can fail. Use three, five or "
	  "seven." },
	{ "CON413", "voter-unhealthy", SEVERITY_WARNING, "Autopilot finds a voter unhealthy",
	  "The server votes and answers, but the leader's autopilot finds it unhealthy. That may pass in a "
	  "moment. It heard from the leader later than last_contact_threshold allows (200 ms by default), has another "
	  "term, or its log is more than max_trailing_logs entries behind. Its disk, CPU or network is too slow, or "
	  "throttled by limits. `health` leaves it out of the failures that the cluster tolerates." },
	{ "CON414", "writes-stalled", SEVERITY_CRITICAL, "Writes do not commit",
	  "There is a leader, and its followers answer its heartbeats, but too few of them store its log entries. "
	  "Every write hangs until its client gives up. Reads still work, also consistent ones, and so does `snapshot "
	  "save`: save one now. `health` writes nothing to find this out: the leader has entries beyond its commit "
	  "index, and that index stands still for four seconds.\n\n"
	  "Usually the followers' volumes are full (volume-full), or their disks fail or hang. When a quorum can write "
	  "again, the waiting entries are committed by themselves. Until then no command stops a server: it could not "
	  "leave or join, since these are writes, too." },
	{ "CON415", "leader-unstable", SEVERITY_DEGRADED, "The leader changes again and again",
	  "The servers have logged three or more elections in the last five minutes, and after the last start of any "
	  "server. During each election writes fail. The finding ends when the leader has stayed for as long as the "
	  "elections went on, and for at least a minute.\n\n"
	  "A follower calls an election when it has not heard from the leader in time. The leader is throttled by a "
	  "CPU limit, its node is overloaded, its disk needs seconds for a write, or the network loses packets. Remove "
	  "the CPU limit, set a CPU request, and use faster volumes. A higher performance.raft_multiplier (1 to 10) "
	  "makes the servers more patient, and a real failover slower." },

	/* ------------------------------------------------------------------------- 5xx: the set-up */
	{ "CON501", "few-replicas", SEVERITY_WARNING, "Fewer than three servers",
	  "One or two servers tolerate no failure: with two, both are needed. Each restart of a pod, and so each "
	  "upgrade or drain, stops the cluster while it lasts. That is fine for a trial; use three servers for "
	  "everything else." },
	{ "CON502", "version-skew", SEVERITY_WARNING, "The servers run different versions",
	  "During an upgrade this is normal. Otherwise complete the upgrade: Consul supports different versions only "
	  "while an upgrade is in progress. With updateStrategy OnDelete, or with a partition, pods keep their old "
	  "version until they are deleted." },
	{ "CON503", "node-spread", SEVERITY_WARNING, "One node has too many servers",
	  "If that node fails, or is drained without a PodDisruptionBudget, the cluster loses its quorum at once. "
	  "Spread the servers with pod anti-affinity or topologySpreadConstraints on kubernetes.io/hostname, and "
	  "over zones if there are any. With a single node this is not possible." },
	{ "CON504", "budget-missing", SEVERITY_WARNING, "No PodDisruptionBudget",
	  "Nothing keeps `kubectl drain`, a node upgrade or the cluster autoscaler from evicting several servers at "
	  "the same time. With a PodDisruptionBudget with maxUnavailable 1 they wait until the last server is ready "
	  "again." },
	{ "CON505", "budget-blocking", SEVERITY_WARNING, "The PodDisruptionBudget allows no eviction",
	  "All servers are ready, but the budget allows the eviction of none of them. Every drain of their nodes "
	  "waits forever, and with it node upgrades. For a Consul cluster of three or more servers, set "
	  "maxUnavailable to 1." },
	{ "CON506", "budget-permissive", SEVERITY_WARNING, "The PodDisruptionBudget allows too many evictions",
	  "The budget allows more evictions at the same time than the cluster tolerates, so a drain of several nodes "
	  "can cost the quorum. Set maxUnavailable to 1: it is right for every size, because servers should leave "
	  "one after the other." },
	{ "CON507", "gossip-unencrypted", SEVERITY_WARNING, "Gossip is not encrypted",
	  "Every program that reaches port 8301 of a server can read the member list and join the cluster. A gossip "
	  "key (`consul keygen`, setting `encrypt`) prevents this. `kubectl consul deploy` creates one by itself. A "
	  "running cluster gets one in three rolling restarts: first with the key, and with encrypt_verify_incoming "
	  "and encrypt_verify_outgoing both false; then with outgoing true; then with incoming true." },
	{ "CON508", "leave-on-terminate-off", SEVERITY_INFO, "Servers do not leave when they are stopped",
	  "With leave_on_terminate off, Consul's default for servers, the other servers take the stop of a pod for a "
	  "crash: they wait for the server to answer, and its old log disturbs the next election. Measured with "
	  "Consul 1.8.7: a rollout of three servers stopped writes for 19 and 65 seconds. With leave_on_terminate = "
	  "true, raft_multiplier 1, and pods that are ready only as voters, it stopped writes for 3 seconds." },
	{ "CON509", "leftover-claims", SEVERITY_INFO, "Claims of servers that were scaled away",
	  "A StatefulSet keeps the claims of the servers that it scaled away. After a scale-up the servers use them "
	  "again, with the old data and identity. Within a week that is fine; for older claims see stale-claims. "
	  "Kubernetes does not delete them by itself, and they cost storage. `kubectl consul scale N "
	  "--delete-claims` with the present number of servers deletes them." },
	{ "CON510", "stale-claims", SEVERITY_WARNING, "Old claims would break the next scale-up",
	  "These claims belong to servers that were scaled away, and were created more than 168 hours ago. From "
	  "Consul 1.15 on, a server that was away for longer than server_rejoin_age_max (168 hours) refuses to start "
	  "with its old data, so its pod crashes after a scale-up. Kubernetes does not record when a claim was last "
	  "used; if that was less than a week ago, nothing is wrong. If you do not need the data, `kubectl consul "
	  "scale N --delete-claims` starts the new servers without it." },
	{ "CON511", "certificate-expires", SEVERITY_WARNING, "A server's certificate expires soon",
	  "The certificate that a server presents expires in less than 30 days. Until that day everything works, so "
	  "the verdict stays HEALTHY; after it the finding is certificate-expired. If you monitor only the verdict, "
	  "monitor encryption.certificateDaysLeft of `kubectl consul health -o json` as well.\n\n"
	  "If `kubectl consul deploy` created the certificates, this creates a new one, and every server loads it "
	  "without a restart:\n\n"
	  "    kubectl consul rotate certs -n NAMESPACE\n\n"
	  "If you gave deploy your own authority, give --tls-ca-cert and --tls-ca-key again, because deploy does not "
	  "keep its key. For other clusters, replace the files that cert_file and key_file of the servers name "
	  "(usually from a Secret; its pods see the change in a minute or two), and run `consul reload` in every "
	  "server." },
	{ "CON512", "rollout-unfinished", SEVERITY_WARNING, "A deploy has not replaced every server",
	  "When a pod template changes, `kubectl consul deploy` gives the StatefulSet updateStrategy OnDelete, so "
	  "that Kubernetes replaces no pod by itself. Then it deletes the pods one by one, the leader last, and "
	  "waits each time until the server is back as a voter that all servers know. At the end it sets "
	  "RollingUpdate again. This StatefulSet has OnDelete: a deploy is running, or was interrupted, or stopped "
	  "because a server did not come back.\n\n"
	  "Nothing is lost, and the servers work. `kubectl consul deploy` without options continues. If servers do "
	  "not start with the new template, `kubectl consul upgrade --rollback` goes back to the previous one. Until "
	  "then `kubectl rollout restart` does nothing, and `kubectl consul scale` refuses while pods of an older "
	  "revision run." },
	{ "CON513", "certificate-expired", SEVERITY_DEGRADED, "A server's certificate has expired",
	  "Existing connections between servers last for a while, so the cluster may seem healthy. Every new "
	  "connection is refused: a server that restarts finds no other server, the next election may fail, and "
	  "HTTPS clients get an error already.\n\n"
	  "Do not restart anything before the certificate is replaced. If `kubectl consul deploy` created it:\n\n"
	  "    kubectl consul rotate certs -n NAMESPACE\n\n"
	  "This works although the servers refuse each other, because deploy reaches them through Kubernetes. "
	  "Restart every server that does not load the new certificate (for example because it cannot check its "
	  "token without a leader). One after another:\n\n"
	  "    kubectl delete pod POD -n NAMESPACE\n\n"
	  "For other clusters, replace the files that cert_file and key_file name, then run `consul reload` in each "
	  "server, or restart it. If the authority has expired, too, all servers and clients need a new one at the "
	  "same time." },
	{ "CON514", "certificates-differ", SEVERITY_WARNING, "The servers use different certificates",
	  "`kubectl consul deploy` gives all servers the same certificate, but some still use an older one. A "
	  "rotation is in progress (pods see a changed Secret after a minute or two), or it was interrupted. Both "
	  "certificates work until they expire. `kubectl consul rotate certs` goes through all servers "
	  "again; a server that restarts takes the newest by itself." },
	{ "CON515", "certificate-name", SEVERITY_WARNING, "A certificate does not name a Consul server",
	  "With verify_server_hostname the servers accept another server only with a certificate for "
	  "server.DATACENTER.DOMAIN (server.dc1.consul by default). The certificate of this server's HTTPS port is "
	  "not valid for that name. Usually the servers use the same certificate between each other, and then refuse "
	  "this one: after its next restart the server does not return to raft.\n\n"
	  "Create a certificate with that name: with `kubectl consul rotate certs` for a cluster that "
	  "deploy made, and with `consul tls cert create -server -dc DATACENTER` for others. Since Consul 1.12 the "
	  "HTTPS port may have a separate certificate (tls.https); then you can ignore this." },
	{ "CON516", "rpc-unencrypted", SEVERITY_WARNING, "RPC is not encrypted",
	  "Everything that Consul stores goes between the servers without encryption (port 8300), and every program "
	  "that reaches that port can act as a server. The HTTP API on port 8500, and the tokens that clients send "
	  "to it, are not encrypted either. The gossip key protects neither of them.\n\n"
	  "For a cluster that `kubectl consul deploy` made, this turns on TLS, with a new authority and new "
	  "certificates. It takes three rounds of restarts, one server at a time, and the cluster keeps working:\n\n"
	  "    kubectl consul deploy --tls -n NAMESPACE\n\n"
	  "After that, clients need HTTPS on port 8501 and the authority's certificate. For other clusters, create "
	  "certificates with `consul tls`, and restart the servers three times: with ca_file, cert_file and "
	  "key_file; then also with verify_outgoing; then also with verify_incoming and verify_server_hostname." },
	{ "CON517", "rpc-unverified", SEVERITY_WARNING, "Some servers accept unencrypted or unverified RPC",
	  "TLS is on, but not on all servers, or not in both directions. A server without verify_outgoing sends "
	  "unencrypted RPC to the others. A server without verify_incoming accepts every program that reaches port "
	  "8300.\n\n"
	  "While TLS is being turned on, this is normal: first every server learns to speak it, then they refuse "
	  "unencrypted RPC. `kubectl consul deploy` does that in three rounds of restarts; if it was interrupted, "
	  "the same command continues. For other clusters, set verify_incoming and verify_outgoing on all servers, "
	  "and restart one after another." },
	{ "CON518", "acls-off", SEVERITY_INFO, "ACLs are off: all clients may write",
	  "Consul checks no tokens. Every program that reaches the servers can read and change all keys, services and "
	  "settings of the cluster.\n\n"
	  "`kubectl consul deploy --acls` turns ACLs on in the clusters that it has deployed, also while they run: no "
	  "client is refused before you say so. For other clusters see Consul's documentation: set acl.enabled, first "
	  "with the default policy allow, restart one server after another, create tokens for all agents and clients, "
	  "and then do the same with the default policy deny." },
	{ "CON519", "acls-allow", SEVERITY_INFO, "ACLs allow by default: all clients may write",
	  "Consul checks tokens, but allows every request that no rule covers, also requests without a token. This is "
	  "a step on the way when ACLs are turned on in a running cluster.\n\n"
	  "Give all agents and clients their tokens first. Then `kubectl consul deploy --acl-default-policy deny` "
	  "changes the clusters that it has deployed. For other clusters set acl.default_policy to deny, and restart "
	  "one server after another." },
	{ "CON521", "budgets-overlap", SEVERITY_WARNING, "A server has more than one PodDisruptionBudget",
	  "Kubernetes refuses to evict a pod that more than one PodDisruptionBudget selects (`This pod has more than "
	  "one PodDisruptionBudget, which the eviction subresource does not support`). `kubectl drain` repeats the "
	  "eviction until it times out, and node upgrades stop there.\n\n"
	  "Often the second budget has an empty selector, `{}`, which selects every pod of the namespace. Keep the "
	  "budget that selects only the servers. Delete the other one or, if other pods need it, exclude the servers "
	  "in its selector, for example:\n\n"
	  "    matchExpressions: [{key: app.kubernetes.io/name, operator: NotIn, values: [consul]}]" },
	{ "CON522", "updates-at-once", SEVERITY_WARNING, "An update stops too many servers at the same time",
	  "Every change of the StatefulSet's pod template replaces its pods, and its updateStrategy lets Kubernetes "
	  "stop more servers at the same time than the cluster tolerates. Writes fail until a quorum is back.\n\n"
	  "Kubernetes 1.37 and newer obey maxUnavailable of a StatefulSet's rolling update; older versions ignore it "
	  "by default. The strategy Recreate (alpha in 1.37) stops all pods before it starts a new one. Consul "
	  "servers need RollingUpdate with maxUnavailable 1. `kubectl consul deploy` sets that for the clusters that "
	  "it made, and restarts no server for it." },
	{ "CON523", "updates-held-back", SEVERITY_WARNING, "Updates do not reach every server",
	  "With a partition in the updateStrategy, Kubernetes updates only the pods whose ordinal is at least that "
	  "number. The other servers keep their old image and configuration, even after a restart.\n\n"
	  "`kubectl consul restart` rolls out an update that is held back, one server at a time, the leader last. "
	  "Set the partition to 0 only after that: Kubernetes stops the next server as soon as the last one is ready, "
	  "which may be before it votes. In HashiCorp's chart the partition is the value server.updatePartition." },
	{ "CON524", "authority-expired", SEVERITY_DEGRADED, "A certificate authority has expired",
	  "Certificates are valid only as long as their authority is, whatever their own dates say. Connections that "
	  "are open go on, so the cluster seems healthy, and Consul logs nothing. Every new connection fails: a server "
	  "that restarts cannot connect to the others, and the next election may fail. `kubectl consul` therefore "
	  "stops no server while the authority of RPC has expired.\n\n"
	  "If `kubectl consul deploy` created the authority:\n\n"
	  "    kubectl consul rotate ca -n NAMESPACE\n\n"
	  "In other clusters put a new authority into the file that the finding names, and certificates from it into "
	  "cert_file and key_file. An authority that is renewed with its old key and name needs no new certificates. "
	  "When the pods see the files (a Secret needs a minute or two), run this for every server before any of them "
	  "restarts. Clients need the new authority, too.\n\n"
	  "    kubectl consul exec -n NAMESPACE --pod POD -- reload\n\n"
	  "The authority of the service mesh is in Consul's data: `consul connect ca set-config` replaces it. If only "
	  "its intermediate has expired, the leader's log says why it could not renew it." },
	{ "CON525", "authority-expires", SEVERITY_WARNING, "A certificate authority expires soon",
	  "An authority that the cluster depends on expires in less than 30 days, and with it all certificates that it "
	  "has signed. Until that day everything works. Replace it before: `kubectl consul explain authority-expired` "
	  "tells how.\n\n"
	  "Of a file with several authorities, the one counts that has signed the servers' certificate. `health` reads "
	  "the files from their Secret or ConfigMap; with --deep also from the container, and then it checks the "
	  "authority of the service mesh as well." },
	{ "CON526", "tls-errors", SEVERITY_WARNING, "TLS connections fail again and again",
	  "The server's recent log has repeated TLS errors on port 8300, although no server has started meanwhile. The "
	  "line names the address of the other end. If that is a client agent, it lacks the authority, or has no valid "
	  "certificate, and cannot work. If it is a server, it will not return to raft: restart no other server before "
	  "that is repaired." },
	{ "CON527", "authority-not-loaded", SEVERITY_DEGRADED, "Servers have not loaded the new authority",
	  "The Secret has a new certificate, and an authority that does not accept the certificate that these servers "
	  "still use. Their open connections go on. A server that restarts reads the new files, and then cannot "
	  "connect to them. `kubectl consul` therefore stops no server.\n\n"
	  "Pods see a changed Secret after a minute or two. Then let every server load the files, one right after the "
	  "other:\n\n"
	  "    kubectl consul exec -n NAMESPACE --pod POD -- reload" },
	{ "CON530", "object-missing", SEVERITY_WARNING, "An object that new pods need does not exist",
	  "The pod template names a Secret, ConfigMap or ServiceAccount that was deleted. Servers that run are not "
	  "affected, but a pod that is deleted or evicted does not come back. `restart` and `scale` refuse to stop or "
	  "add servers meanwhile; do not drain their nodes.\n\n"
	  "Create the object again: from a backup, or with the tool that made it (Helm, Argo CD, Flux). The files of "
	  "a Secret or ConfigMap can still be read in a pod that runs.\n\n"
	  "For a cluster that deploy made, `kubectl consul deploy` creates its ServiceAccount and its ConfigMap "
	  "again, and says how to get the gossip key back." },
	{ "CON531", "rotation-unfinished", SEVERITY_WARNING, "A rotation has not finished",
	  "A rotation has begun to change the certificates, the CA or the gossip key, and has not "
	  "finished: it still runs, or it was interrupted. The cluster works, but it may still accept the old key or "
	  "CA.\n\n"
	  "`kubectl consul rotate certs` finishes a change of the certificates or of the CA; if the CA is your own, "
	  "add "
	  "--tls-ca-cert and --tls-ca-key. `kubectl consul rotate gossip-key` finishes a change of that key." },
	{ "CON535", "leave-by-hook", SEVERITY_INFO, "A preStop hook makes the servers leave",
	  "Before Kubernetes stops the container, it runs `consul leave` in it. That has the same effect as "
	  "leave_on_terminate: the server leaves raft and gossip normally, and a planned restart causes no election "
	  "by timeout. With ACLs the command needs a token with agent:write in the container's environment "
	  "(CONSUL_HTTP_TOKEN).\n\n"
	  "The hook runs only when the pod is deleted, not when the container ends by itself. leave_on_terminate "
	  "covers both, and needs no token." },
	{ "CON540", "snapshots-scheduled", SEVERITY_INFO, "Snapshots are saved on a schedule",
	  "A CronJob saves a snapshot of Consul's data to a PersistentVolumeClaim and keeps the newest ones. `kubectl "
	  "consul snapshot schedule --show` shows the schedule." },
	{ "CON541", "snapshots-overdue", SEVERITY_WARNING, "The last scheduled snapshot is too old",
	  "The CronJob for snapshots was due at least twice since its last success. Its jobs fail, or do not start: "
	  "the "
	  "claim may be full or without a volume, no node may have room, Consul may not know the job's ACL token "
	  "(after "
	  "its data was replaced by hand), or the CronJob is suspended. The pods' logs have the reason.\n\n"
	  "To create the token and the CronJob again, with the same schedule:\n\n"
	  "    kubectl consul snapshot schedule -n NAMESPACE\n\n"
	  "Until it works, save a snapshot yourself:\n\n"
	  "    kubectl consul snapshot save -n NAMESPACE" },
	{ "CON542", "owner-replicas", SEVERITY_WARNING, "The owner has another number of servers",
	  "Helm, Argo CD or Flux owns the StatefulSet, and will set its own number again. If that is lower, Kubernetes "
	  "stops all surplus servers at the same time, which can leave the cluster without a leader. Helm 4 fails with "
	  "a conflict instead, after it has changed other objects.\n\n"
	  "Give the owner the present number, or go back to the owner's with `kubectl consul scale`. Helm's number is "
	  "in the Secret of its release: to read it, a user needs list on secrets. More: `kubectl consul explain "
	  "helm`." },
	{ "CON543", "owner-field-taken", SEVERITY_INFO, "Helm 4 cannot change the number of servers",
	  "Kubernetes records which program has set a field. After a scale outside Helm, a `helm upgrade` of Helm 4 "
	  "to another number fails with a conflict, even if the numbers agree by now.\n\n"
	  "`kubectl consul scale` with the present number gives the field back to Helm, and changes no server." },
	{ "CON544", "min-quorum", SEVERITY_WARNING, "Autopilot's min_quorum does not fit the number of servers",
	  "Autopilot removes no dead server if fewer than min_quorum voters would be left. Consul reads the setting "
	  "from its configuration only when the cluster is created, so it stays as it was when Helm, Argo CD or Flux "
	  "change the number of servers. If it is too high, dead servers keep their vote; if it is too low, a network "
	  "failure can shrink the cluster too far.\n\n"
	  "`kubectl consul scale` with the present number sets it to the quorum, as HashiCorp's chart does." },
	{ "CON545", "restart-unfinished", SEVERITY_WARNING, "A restart has not finished an update",
	  "To roll out an update that a partition holds back, `kubectl consul restart` gives the StatefulSet "
	  "updateStrategy OnDelete, and puts the partition back at its end. Until then Kubernetes updates no pod by "
	  "itself, and a `helm upgrade` of Helm 4 with a partition fails with a conflict.\n\n"
	  "Nothing is lost. `kubectl consul restart` continues, and leaves out the servers that have the update." },
	{ "CON550", "several-sets", SEVERITY_INFO, "The servers are in several StatefulSets",
	  "One Consul cluster may have its servers in several StatefulSets of a namespace, most often one for each "
	  "zone. Every voter counts, in whichever StatefulSet its pod is, and `health` judges all servers "
	  "together.\n\n"
	  "`scale`, `reap` and `deploy` change one StatefulSet, which --name chooses. Before each step every server "
	  "of the cluster must be healthy, and no other StatefulSet may be changing. Choose the numbers of replicas "
	  "so that their sum is odd, and so that no zone has half of the servers." },
	{ "CON551", "no-statefulset", SEVERITY_WARNING, "A Deployment or DaemonSet runs the servers",
	  "A Consul server has an identity: its node name, its address and its data. A StatefulSet gives them back "
	  "to each pod that replaces another. A Deployment starts a new server instead, and its updates can replace "
	  "a majority of the voters within seconds: then the quorum is gone, and without PersistentVolumeClaims all "
	  "data as well. With a DaemonSet the number of nodes decides how many voters there are.\n\n"
	  "`kubectl consul health` judges such servers like any others. `scale`, `reap`, `failover`, `recover` and "
	  "`deploy` work with StatefulSets only. Until the servers are in one, save a snapshot before each "
	  "change:\n\n"
	  "    kubectl consul snapshot save -n NAMESPACE consul.snap\n\n"
	  "Replace one pod at a time. When the new server is a voter, remove the old one with force-leave, and "
	  "continue with the next:\n\n"
	  "    kubectl delete pod POD -n NAMESPACE\n\n"
	  "    kubectl consul health --wait -n NAMESPACE\n\n"
	  "    kubectl exec OTHER-POD -n NAMESPACE -c CONTAINER -- consul force-leave NODE\n\n"
	  "To move to a StatefulSet, make a cluster in another namespace, restore the snapshot there, and let the "
	  "clients join its servers:\n\n"
	  "    kubectl consul deploy -n OTHER-NAMESPACE\n\n"
	  "    kubectl consul snapshot restore -n OTHER-NAMESPACE consul.snap" },
	{ "CON552", "scaled-to-zero", SEVERITY_WARNING, "A StatefulSet with data is scaled to 0",
	  "Its servers are gone, but their PersistentVolumeClaims exist. After a scale-up the servers start with "
	  "their data and join the cluster:\n\n"
	  "    kubectl scale statefulset/NAME --replicas=N -n NAMESPACE\n\n"
	  "N is the number of servers that it had. There may be more claims than that, of servers that were scaled "
	  "away before. Delete the claims only if the servers will never return, and another server has the data." },
	{ 0 },
};
