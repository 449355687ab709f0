/*
 * consul/health/remedies/remedy.h - the commands that findings print: what to type next.
 *
 * Each command can be pasted as it is: names, namespace and container are filled in and quoted for a shell. If a name that it
 * needs is not known, the finding gets no command.
 */
#ifndef CONSUL_REMEDY_H
#define CONSUL_REMEDY_H

#include "consul/health/diagnosis.h"

/* Prints the log of the server's container, or of its previous run. */
void remedy_logs(const struct server_info *info, bool previous, struct finding *finding);
void remedy_describe_pod(const struct server_info *info, struct finding *finding);

/* Prints each distinct warning and error in the logs of all servers. */
void remedy_errors(struct finding *finding);

/* Describes the Secrets with the servers' certificates, which shows the tool that renews them; `explain` if none is known. */
void remedy_describe_certificates(const struct diagnosis *diagnosis, struct finding *finding);

/* Print the log or the description of any pod in the namespace of the finding's target. container may be NULL. */
void remedy_container_log(const struct kube_pod *pod, const char *container, bool previous, struct finding *finding);
void remedy_describe_client(const struct kube_pod *pod, struct finding *finding);

/* Saves a snapshot to a local file; if no server can make one, `explain`. */
void remedy_save(const struct diagnosis *diagnosis, struct finding *finding);

/* Goes back to the image that wrote the server's data (consul/model/logs/data_too_new.h). */
void remedy_newer_image(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/* The description of the pod's node, which must be known. */
void remedy_describe_node(const struct server_info *info, struct finding *finding);

/* The description of the StatefulSet: its events say why a pod is not created. */
void remedy_describe_set(const struct diagnosis *diagnosis, struct finding *finding);

/* The servers' pods and their nodes. */
void remedy_list_pods(struct finding *finding);

/* The pod with this address, in all namespaces. */
void remedy_find_address(const char *address, struct finding *finding);

/* `kubectl consul health OPTION` for this cluster. */
void remedy_health(const char *option, struct finding *finding);

/* Doubles the PVCs of these servers. If one of them has no PVC, describes its pod. */
void remedy_volumes(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding);

/* Gives the server a new volume. False, and the finding is unchanged: `replace` would refuse that. */
bool remedy_replace(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/* Doubles the memory limit of the server's StatefulSet, and replaces the pods that are killed at every start. */
void remedy_memory(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/* Gives the servers twice the CPU limit, and a whole CPU at least. */
void remedy_cpu(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/* Goes back to investigation.template_change.from_number; group: the servers that the newest template has broken. */
void remedy_roll_back(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding);

/* Deletes the pods of these broken servers, so that they get the newest template; nothing if that may lose data. */
void remedy_renew_pods(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding);

/* Does the same if every one of these pods can be deleted safely. Otherwise says why not, and lists the pods' revisions. */
void remedy_renew_all_pods(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding);

/* Sets an environment variable of a container in the servers' template. assignment, "NAME=value", needs no quotes. */
void remedy_set_variable(const struct diagnosis *diagnosis, const char *container, const char *assignment,
			 struct finding *finding);

/* Removes the pod anti-affinity from the StatefulSet, so that several servers can run on one node. */
void remedy_share_nodes(const struct diagnosis *diagnosis, struct finding *finding);

/*
 * What follows a change of the template, to delete these pods (as shell_quote_all gives them). Kubernetes may be replacing
 * one just then, and kubectl would wait without end for the deletion of its successor: so it does not wait. New string.
 */
char *remedy_then_delete(const struct diagnosis *diagnosis, const char *pods);

/* `kubectl edit` for "configmap/NAME", and for the servers' workload. field: what to set there, for an owner. */
void remedy_edit_object(const struct diagnosis *diagnosis, const char *object, struct finding *finding);
void remedy_edit_set(const struct diagnosis *diagnosis, const char *field, struct finding *finding);

/* For an object that deploy makes, if it has made the cluster; otherwise lists the Services. */
void remedy_own_object(const struct diagnosis *diagnosis, struct finding *finding);

/*
 * For NetworkPolicies in the servers' namespace that deny connections. If deploy's policy SET-own_suffix has been deleted,
 * says so, restores it and returns true. Otherwise describes the policies with these names. own_suffix may be NULL.
 */
bool remedy_policies(const struct diagnosis *diagnosis, const struct strv *names, const char *own_suffix,
		     struct finding *finding);

/* Raises http_max_conns_per_client above limit; 0: that is not known. */
void remedy_connections(const struct diagnosis *diagnosis, int64_t limit, struct finding *finding);

#define CLIENTS_NAMED_MAX 8

/*
 * Returns a command that removes these failed client agents, whose names no running pod may have. With more than
 * CLIENTS_NAMED_MAX names, it removes all failed agents; or only the first names, if a pod has the name of a failed agent.
 */
char *remedy_forget_clients(const struct cluster_state *state, const struct strv *names);

/* `kubectl consul explain` for this kind of finding: if the solution does not fit in one command. */
void remedy_explain(struct finding *finding);

/*
 * Removes servers that are gone: `kubectl consul reap`. With names (of nodes, or a peer's id or address) if reap would not
 * remove them by itself, because they do not belong to this StatefulSet.
 */
void remedy_reap(const struct diagnosis *diagnosis, const struct strv *names, struct finding *finding);

/*
 * For a change of an object that an owner would set back (consul/model/owners/owner_advice.h): the owner's command; or else the cause
 * names the chart's values, or the field. Set the cause first. False: there is no owner, and the finding is as it was.
 */
bool remedy_owner(const struct diagnosis *diagnosis, const char *values, const char *field, struct finding *finding);

/* `kubectl consul scale`; for a single server with an owner, which scale refuses, the owner's way. */
void remedy_scale(const struct diagnosis *diagnosis, int64_t replicas, struct finding *finding);

/*
 * Brings back servers that were scaled away, each in its StatefulSet. With kubectl, because `kubectl consul scale` refuses
 * without a leader; with Helm if its release has fewer. pods: their names. New string.
 */
char *remedy_scale_back(const struct cluster_state *state, const struct strv *pods);

/*
 * Goes before a consul command in the server's container, if the environment there does not lead to the agent:
 * "env CONSUL_HTTP_ADDR=… "; else "". New string.
 */
char *remedy_environment(const struct server *server);

/*
 * Makes a server that no longer tries to join by itself join the one with this address: `consul join` in it. With ACLs that
 * command needs a token, which must not be in argv: then its pod is deleted, and the new one tries again.
 */
void remedy_join(const struct diagnosis *diagnosis, const struct server_info *info, const char *address,
		 struct finding *finding);

/*
 * Lets Kubernetes create all pods at once: replaces the StatefulSet by one with podManagementPolicy Parallel, because that
 * field cannot be changed. The pods stay.
 */
void remedy_parallel(const struct diagnosis *diagnosis, struct finding *finding);

/* Lets the StatefulSet's Service give names to pods that are not ready. */
void remedy_publish(const struct diagnosis *diagnosis, struct finding *finding);

/* Gives the server another node id: Consul creates one at the next start; a configured one must be edited. */
void remedy_node_id(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/* Copies the gossip keys from the server whose member list counts (it must be known), and restarts the pod. */
void remedy_keyring(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/* A command of this program that needs a StatefulSet. words: "recover", "deploy --tls". */
void remedy_plugin(const struct diagnosis *diagnosis, const char *words, struct finding *finding);

/*
 * The first that applies: the right to read the Secret with the token; the servers' errors, if Consul does not know the token
 * without one; deploy, which completes the set-up of ACLs; the container's own token, which
 * exec uses; `explain`, which has the rules.
 */
void remedy_acl(const struct diagnosis *diagnosis, enum agent_via refused, struct finding *finding);

/*
 * For an administrator: allows the user that err names to use stream, "exec" or "portforward", on the servers' pods.
 * `explain` if err names no user.
 */
void remedy_grant_stream(const struct diagnosis *diagnosis, const struct err *err, const char *stream,
			 struct finding *finding);

/* Lets these servers read their files again. */
void remedy_reload(const struct group *group, struct finding *finding);

#endif
