/*
 * consul/health/remedies/remedy.h - sets the command that a finding suggests running next. No function here runs a
 * command.
 *
 * Each command can be pasted as it is, because the names, the namespace and the container are filled in and quoted for
 * a shell. If a fix cannot be built, for example because a name is unknown, most functions suggest `explain` or
 * `kubectl describe` instead.
 */
#ifndef CONSUL_REMEDY_H
#define CONSUL_REMEDY_H

#include "consul/health/diagnosis.h"

/* Suggests printing the log of the server's container, or the log of its previous run. */
void remedy_logs(const struct server_info *info, bool previous, struct finding *finding);
void remedy_describe_pod(const struct server_info *info, struct finding *finding);

/* Suggests printing each distinct warning and error in the logs of all servers. */
void remedy_errors(struct finding *finding);

/*
 * Suggests describing the Secrets that contain the servers' certificates, which shows the tool that renews them.
 * Suggests `explain` if no Secret is known.
 */
void remedy_describe_certificates(const struct diagnosis *diagnosis, struct finding *finding);

/* Suggests printing the log of a pod in the namespace of the finding's target. container may be NULL. */
void remedy_container_log(const struct kube_pod *pod, const char *container, bool previous, struct finding *finding);

/* Suggests describing a pod in the namespace of the finding's target. */
void remedy_describe_client(const struct kube_pod *pod, struct finding *finding);

/* Suggests saving a snapshot to a local file, or `explain` if no server can create a snapshot. */
void remedy_save(const struct diagnosis *diagnosis, struct finding *finding);

/*
 * Points to the page `move` as the lasting remedy. The first such finding also gets the page's first command. Returns
 * false, and changes nothing, for servers of `deploy` or of HashiCorp's chart, which are changed in place.
 */
bool remedy_move(const struct diagnosis *diagnosis, struct finding *finding);

/* Suggests returning to the image that wrote the server's data (consul/model/logs/data_too_new.h). */
void remedy_newer_image(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/* Suggests describing the pod's node. The pod must have a node. */
void remedy_describe_node(const struct server_info *info, struct finding *finding);

/* Suggests describing the StatefulSet, whose events show why a pod was not created. */
void remedy_describe_set(const struct diagnosis *diagnosis, struct finding *finding);

/* Suggests listing the pods in the servers' namespace, with their nodes. */
void remedy_list_pods(struct finding *finding);

/* Suggests searching all namespaces for the pod that has this address. */
void remedy_find_address(const char *address, struct finding *finding);

/* Suggests `kubectl consul health OPTION` for this cluster. */
void remedy_health(const char *option, struct finding *finding);

/*
 * Suggests doubling the size of these servers' PVCs, or of all PVCs if `deploy` manages all servers. If no new size can
 * be computed for a server's PVC, suggests describing its pod.
 */
void remedy_volumes(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding);

/*
 * Suggests `replace`, which gives the server a new volume. Returns false, and leaves the finding unchanged, if the
 * server has no PVC of its StatefulSet.
 */
bool remedy_replace(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/*
 * Suggests doubling the memory limit of the server's StatefulSet, and replacing the pods that are killed at every
 * start. Suggests describing the pod instead in these cases:
 *  - The container has no memory limit.
 *  - No tool such as Helm can change the limit, and either the workload is not a StatefulSet or the data might not
 *    survive the replacement of the pods.
 */
void remedy_memory(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/*
 * Suggests doubling the servers' CPU limit. The new limit is at least one CPU. Suggests `kubectl describe` for the pod
 * instead if the container has no CPU limit, or if the limit cannot be changed safely (see remedy_memory).
 */
void remedy_cpu(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/*
 * Suggests reverting the newest pod template. group contains the servers that this template has broken.
 *
 * The suggested command normally uses the tool that manages the servers. It is `kubectl rollout undo` if there is no
 * such tool, or if the template was changed with kubectl. In these two cases, nothing is suggested if only a
 * ConfigMap's checksum changed, because `kubectl rollout undo` would not revert the ConfigMap.
 */
void remedy_roll_back(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding);

/*
 * Suggests deleting the pods of these broken servers, so that they get the newest template. Pods whose deletion could
 * lose data or the quorum are omitted. Suggests nothing if no pod remains, or if the StatefulSet has an update
 * partition.
 */
void remedy_renew_pods(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding);

/*
 * Suggests deleting these pods if all of them can be deleted safely and the StatefulSet has no update partition.
 * Otherwise suggests listing the pods' revisions, and adds evidence if a deletion is unsafe.
 */
void remedy_renew_all_pods(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding);

/*
 * Suggests setting an environment variable for a container in the servers' pod template, and deleting the unready pods
 * that can be deleted safely. If a tool manages the servers, uses remedy_owner instead. assignment has the form
 * "NAME=value", and must not need shell quoting.
 */
void remedy_set_variable(const struct diagnosis *diagnosis, const char *container, const char *assignment,
			 struct finding *finding);

/* Works like remedy_set_variable, but mounts an emptyDir volume at the path. */
void remedy_mount_empty(const struct diagnosis *diagnosis, const char *container, const char *path,
			struct finding *finding);

/*
 * Suggests removing the pod anti-affinity from the StatefulSet, so that several servers can run on one node, and
 * deleting the pods that can be deleted safely. If a tool manages the servers, uses remedy_owner instead.
 */
void remedy_share_nodes(const struct diagnosis *diagnosis, struct finding *finding);

/*
 * Returns a command suffix that deletes these pods after a change to the pod template. pods is the result of
 * shell_quote_all. The command does not wait, because Kubernetes may be replacing one of the pods at that moment, and
 * kubectl would then wait forever for the new pod to be deleted. The caller frees the string.
 */
char *remedy_then_delete(const struct diagnosis *diagnosis, const char *pods);

/* Suggests `kubectl edit` for an object such as "configmap/NAME". */
void remedy_edit_object(const struct diagnosis *diagnosis, const char *object, struct finding *finding);

/*
 * Suggests `kubectl edit` for the servers' workload. If a tool such as Helm manages the workload, advises setting
 * `field` through that tool instead. In both cases, warns if the resulting rollout can interrupt a working cluster. If
 * `deploy` created the workload, suggests describing it.
 */
void remedy_edit_set(const struct diagnosis *diagnosis, const char *field, struct finding *finding);

/*
 * Suggests a command for a missing Service. If `deploy` created the cluster, the command is `deploy`, which recreates
 * the Service. Otherwise, the command lists the Services.
 */
void remedy_own_object(const struct diagnosis *diagnosis, struct finding *finding);

/*
 * Suggests a command for connections that NetworkPolicies in the servers' namespace deny. own_suffix identifies the
 * policy that `deploy` creates to allow these connections, or is NULL. For example, "servers" identifies the policy
 * SET-servers, where SET is the StatefulSet's name.
 *
 * If that policy has been deleted, adds this fact as evidence, suggests `deploy` and returns true. Otherwise suggests
 * describing the policies in `names`, and returns false.
 */
bool remedy_policies(const struct diagnosis *diagnosis, const struct strv *names, const char *own_suffix,
		     struct finding *finding);

/*
 * Suggests a `deploy` command that raises http_max_conns_per_client. `limit` is the current value of that setting, or 0
 * if the value is unknown. Suggests `explain` instead if the value is unknown, or if `deploy` did not create the
 * cluster.
 */
void remedy_connections(const struct diagnosis *diagnosis, int64_t limit, struct finding *finding);

#define CLIENTS_NAMED_MAX 8

/*
 * Returns a command that removes these failed client agents from the member list, as a new string. The caller must
 * ensure that no running pod uses one of the names.
 *
 * The command lists at most CLIENTS_NAMED_MAX names. If there are more, the command looks up all failed agents when it
 * runs, and removes them. However, if a pod uses the name of any failed agent, that lookup could remove a running
 * agent. The command then lists only the first CLIENTS_NAMED_MAX names.
 */
char *remedy_forget_clients(const struct cluster_state *state, const struct strv *names);

/*
 * Suggests `kubectl consul explain` for the finding's cure, or for its kind if it has no cure. Use it if the fix does
 * not fit in one command.
 */
void remedy_explain(struct finding *finding);

/*
 * Suggests `kubectl consul reap` to remove servers that no longer exist. `names` contains node names, peer IDs or peer
 * addresses. The command omits the names if a scale-down of this StatefulSet removed all these servers, because `reap`
 * finds such servers by itself.
 *
 * If the servers do not run in a StatefulSet, suggests `consul force-leave` instead. If a running server has the same
 * name and might be removed by mistake, suggests printing that server's log instead.
 */
void remedy_reap(const struct diagnosis *diagnosis, const struct strv *names, struct finding *finding);

/*
 * Suggests making a change through the owner, which is the tool that manages the servers, such as Helm. The owner would
 * revert a direct change (consul/model/owners/owner_advice.h). `values` describes the change as Helm chart values, and
 * can be NULL. `field` describes the same change in words.
 *
 * If a command can make the change through the owner, that command becomes the finding's command. Otherwise, the
 * function appends instructions to the finding's cause, and suggests `explain helm` or `explain gitops`. The caller
 * must therefore set the cause first. Returns false, and leaves the finding unchanged, if there is no owner.
 */
bool remedy_owner(const struct diagnosis *diagnosis, const char *values, const char *field, struct finding *finding);

/*
 * Suggests `kubectl consul scale`. If a single server that a tool such as Helm manages must be scaled up, suggests
 * making the change through that tool instead, because `scale` would refuse. If a GitOps tool syncs the manifests that
 * `deploy` rendered, appends the steps to the finding's cause and suggests `explain gitops`.
 */
void remedy_scale(const struct diagnosis *diagnosis, int64_t replicas, struct finding *finding);

/*
 * Returns a command that brings back servers that a scale-down removed, each in its own StatefulSet. pods contains
 * their names. The command uses kubectl, because `kubectl consul scale` refuses to run without a leader. It uses Helm
 * instead if the Helm release has too few replicas. If the servers would start in bootstrap mode, the command first
 * raises bootstrap_expect, or only shows how to do that. The caller frees the string.
 */
char *remedy_scale_back(const struct cluster_state *state, const struct strv *pods);

/* Suggests the command of remedy_scale_back. */
void remedy_start_again(const struct cluster_state *state, const struct strv *pods, struct finding *finding);

/*
 * Returns a prefix such as "env CONSUL_HTTP_ADDR=… " for a consul command in the server's container. Returns an empty
 * string if the container's own environment already points to the agent. The caller frees the string.
 */
char *remedy_environment(const struct server *server);

/*
 * Suggests running `consul join ADDRESS` in the container of a server that has stopped trying to join. With ACLs,
 * suggests deleting the pod instead, so that the new pod tries to join again. The reason is that `consul join` would
 * need a token, and a token must not appear on a command line.
 */
void remedy_join(const struct diagnosis *diagnosis, const struct server_info *info, const char *address,
		 struct finding *finding);

/*
 * Suggests recreating the StatefulSet with podManagementPolicy Parallel, so that Kubernetes creates all pods at once.
 * The field cannot be changed in place. The existing pods are kept. If a tool manages the servers, uses remedy_owner
 * instead.
 */
void remedy_parallel(const struct diagnosis *diagnosis, struct finding *finding);

/*
 * Suggests making the StatefulSet's Service publish DNS names for pods that are not ready. If a tool manages the
 * servers, uses remedy_owner instead.
 */
void remedy_publish(const struct diagnosis *diagnosis, struct finding *finding);

/*
 * Suggests how to give the server a new node ID. If the ID file is removed, Consul generates a new ID at the next
 * start. An ID that is set by a flag must be edited instead.
 */
void remedy_node_id(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/*
 * Suggests copying the gossip keys from diagnosis->members_of, which must not be NULL, and then restarting the server's
 * pod. Suggests `explain` if the servers have no PVCs.
 */
void remedy_keyring(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding);

/*
 * Suggests a plugin command that needs a StatefulSet, or `explain` if the servers run in another kind of workload. The
 * parameter `words` is the command, for example "upgrade --rollback". Use remedy_request for a command that has a kind.
 */
void remedy_plugin(const struct diagnosis *diagnosis, const char *words, struct finding *finding);

/*
 * Like remedy_plugin, for a command whose planner can be asked (tasks/advice/advice.h). The caller therefore does not
 * check the command's preconditions. A lookup that the finding already has becomes its fallback.
 */
void remedy_request_with(const struct diagnosis *diagnosis, struct advice advice, struct finding *finding);
#define remedy_request(diagnosis, kind_, finding) remedy_request_with(diagnosis, (struct advice){ .kind = (kind_) }, finding)

/* Declares that the finding's command is a deploy that makes this change, so that its planner is asked. */
#define remedy_is_deploy(finding, ...) \
	finding_set_advice(finding, (struct advice){ .kind = ADVICE_DEPLOY, .change = { REQUESTED_DEPLOY, __VA_ARGS__ } })

/* Returns the command line for advice of the plugin, as a new string. */
char *remedy_request_text(struct command_target target, const struct advice *advice);

/*
 * Suggests the first of these commands that applies to an ACL denial:
 *  1. Grant the user permission to read the Secret that contains the token.
 *  2. Print the servers' errors, if Consul does not recognize the token because there is no leader.
 *  3. Run `deploy --reset-acls`, which completes the ACL setup, and replaces the management token only if it is lost.
 *  4. Query through exec, which uses the container's own token.
 *  5. Run `explain`, which lists the required ACL rules.
 */
void remedy_acl(const struct diagnosis *diagnosis, enum agent_via refused, struct finding *finding);

/*
 * Suggests a command with which an administrator grants the user named in `err` access to a subresource of the servers'
 * pods. `stream` is that subresource: "exec" or "portforward". Suggests `explain` if `err` does not identify the user.
 */
void remedy_grant_stream(const struct diagnosis *diagnosis, const struct err *err, const char *stream,
			 struct finding *finding);

/* Returns whether the data of every server survives the deletion of its pod. */
bool remedy_keeps_data(const struct cluster_state *state);

/* Returns whether Kubernetes replaces all pods after a change to the template, one at a time and with their data. */
bool remedy_can_roll(const struct cluster_state *state);

/* Returns whether a new server would start in bootstrap mode. */
bool remedy_starts_alone(const struct cluster_state *state);

/* Suggests changing bootstrap_expect from 1 to `expect`. The finding must already have its cause. */
void remedy_raise_expect(const struct diagnosis *diagnosis, int64_t expect, struct finding *finding);

/* Suggests making these servers reload their certificate files, after a changed Secret has reached the pods. */
void remedy_reload(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding);

/* Suggests the command that resumes the unfinished change of this kind. */
void remedy_resume(const struct diagnosis *diagnosis, enum unfinished_kind kind, struct finding *finding);

#endif
