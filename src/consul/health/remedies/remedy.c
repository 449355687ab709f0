#include "consul/health/remedies/remedy.h"

#include <assert.h>
#include <inttypes.h>

#include "consul/health/evidence/acl_denial.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/model/access.h"
#include "consul/model/settings/agent_settings.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/logs/data_too_new.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/errors/permission_error.h"
#include "util/buf.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

/* With its default settings, a kubelet updates the files of a mounted Secret within this time. */
#define SECRET_SYNC_S ((int64_t)120)

#define EXPLAIN_BOOTSTRAP "kubectl consul explain bootstrap-mode"

void remedy_container_log(const struct kube_pod *pod, const char *container, bool previous, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(pod->name), *name = container ? shell_quote(container) : NULL;

	finding_set_lookup(finding, "kubectl logs %s {namespace}%s%s%s", word, name ? " -c " : "", name ? name : "",
	                   previous ? " --previous" : "");
}

void remedy_logs(const struct server_info *info, bool previous, struct finding *finding)
{
	const struct kube_container *container = info->server->container;

	remedy_container_log(&info->server->pod, container ? container->name : NULL, previous, finding);
	finding->shows_log = true;
}

void remedy_errors(struct finding *finding)
{
	finding_set_lookup(finding, "kubectl consul logs --errors {set}");
}

void remedy_describe_certificates(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct certificates *certs = &diagnosis->state->diagnostics.certs;
	_cleanup_strv_ struct strv secrets = STRV_INIT;
	_cleanup_free_ char *words = NULL;

	ARRAY_FOR_EACH (cert, certs->items, certs->count) {
		const char *secret = strstr(cert->place, "secret/");

		if (secret)
			strv_add_once(&secrets, secret + strlen("secret/"));
	}
	words = shell_quote_all(&secrets);
	if (secrets.count > 0)
		finding_set_lookup(finding, "kubectl describe secret%s {namespace}", words);
	else
		remedy_explain(finding);
}

void remedy_describe_client(const struct kube_pod *pod, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(pod->name);

	finding_set_lookup(finding, "kubectl describe pod %s {namespace}", word);
}

void remedy_describe_pod(const struct server_info *info, struct finding *finding)
{
	finding_set_lookup(finding, "kubectl describe pod %s {namespace}", info->word);
}

void remedy_save(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_free_ char *command =
	    snapshot_source(diagnosis->state) ? snapshot_save_command(diagnosis->state, "save") : NULL;

	if (command)
		finding_set_command(finding, "%s", command);
	else
		remedy_explain(finding);
}

void remedy_newer_image(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	_cleanup_free_ char *command = data_too_new_command(diagnosis->state, info->server);

	finding_set_command(finding, "%s", command);
}

void remedy_describe_node(const struct server_info *info, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(info->server->pod.node);

	finding_set_lookup(finding, "kubectl describe node %s {context}", word);
}

void remedy_describe_set(const struct diagnosis *diagnosis, struct finding *finding)
{
	finding_set_lookup(finding, "kubectl describe %s %s {namespace}",
	                   kube_workload_word(diagnosis->state->set.workload), diagnosis->set_word);
}

void remedy_list_pods(struct finding *finding)
{
	finding_set_lookup(finding, "kubectl get pods {namespace} -o wide");
}

void remedy_find_address(const char *address, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(address);

	finding_set_lookup(finding, "kubectl get pods -A -o wide --field-selector=status.podIP=%s {context}", word);
}

void remedy_health(const char *option, struct finding *finding)
{
	finding_set_lookup(finding, "kubectl consul health %s {set}", option);
}

void remedy_explain(struct finding *finding)
{
	finding_set_lookup(finding, "kubectl consul explain %s",
	                   finding->cure ? finding->cure->name : finding->kind->name);
}

/*
 * If the servers do not run in a StatefulSet, suggests `explain` and returns true, because the other commands would
 * refuse to run.
 */
static bool explains_instead(const struct diagnosis *diagnosis, struct finding *finding)
{
	if (diagnosis->state->set.workload == KUBE_STATEFULSET)
		return false;
	remedy_explain(finding);
	return true;
}

/*
 * Returns a live server, or NULL if there is none. Prefers a server that lists the member as failed: a server that has
 * joined later may not know the member, and then cannot remove it.
 */
static const struct server_info *find_remover(const struct diagnosis *diagnosis, const char *name)
{
	const struct server_info *first = NULL;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct member *member = agent_view_member_by_name(&info->server->view, name);

		if (!info->live || !info->server->container)
			continue;
		if (member && member->status == MEMBER_FAILED)
			return info;
		if (!first)
			first = info;
	}
	return first;
}

/* Suggests running `consul force-leave` in a live server. Returns false if there is no live server. */
static bool force_leave(const struct diagnosis *diagnosis, const struct strv *names, struct finding *finding)
{
	_cleanup_strv_ struct strv commands = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	for (size_t i = 0; i < names->count; i++) {
		const struct server_info *info = find_remover(diagnosis, names->items[i]);
		_cleanup_free_ char *container = NULL, *name = shell_quote(names->items[i]);

		if (!info)
			return false;
		container = shell_quote(info->server->container->name);
		strv_take(&commands, printed_text(cluster_state_target(diagnosis->state),
		                                  "kubectl exec %s {namespace} -c %s -- consul force-leave %s",
		                                  info->word, container, name));
	}
	text = strv_join(&commands, " && ", " && ");
	finding_set_command(finding, "%s", text);
	return true;
}

/*
 * Returns whether the name belongs to a server that a scale-down removed from this StatefulSet. `reap` finds such a
 * server automatically, so the suggested command does not have to name it.
 */
static bool is_of_this_set(const struct diagnosis *diagnosis, const char *name)
{
	int64_t ordinal = kube_ordinal(diagnosis->state->set.name, name);

	return ordinal >= 0 && !cluster_state_wants_ordinal(diagnosis->state, ordinal);
}

/*
 * Returns a running server that has this node name, or NULL. If a server has not reported its node name, the names of
 * its pod and its Kubernetes node are compared instead.
 */
static const struct server_info *find_namesake(const struct diagnosis *diagnosis, const char *name)
{
	FOR_EACH_SERVER (info, diagnosis) {
		const struct server *server = info->server;

		if (info->running &&
		    (server->view.self.name ? str_equal(server->view.self.name, name)
		                            : str_equal(server->name, name) || str_equal(server->pod.node, name)))
			return info;
	}
	return NULL;
}

void remedy_reap(const struct diagnosis *diagnosis, const struct strv *names, struct finding *finding)
{
	struct advice advice = { .kind = ADVICE_REAP };

	/* The planner would try, but the removal of a peer is a write. */
	if (diagnosis_is_stalled(diagnosis))
		return;
	for (size_t i = 0; i < names->count; i++) {
		const struct server_info *namesake = find_namesake(diagnosis, names->items[i]);

		/*
		 * If a running server has the name of the server to remove, the removal might hit the running server.
		 * `reap` can tell the two apart only if the running server is healthy enough to count toward the quorum
		 * (server_info.live). Without a StatefulSet, the remedy is force-leave, which cannot tell them apart
		 * because it takes only a name. When they cannot be told apart, suggest reading the running server's
		 * log instead.
		 */
		if (namesake && (!namesake->live || diagnosis->state->set.workload != KUBE_STATEFULSET)) {
			remedy_logs(namesake, false, finding);
			return;
		}
		if (!is_of_this_set(diagnosis, names->items[i]))
			advice.servers = *names;
	}
	if (diagnosis->state->set.workload == KUBE_STATEFULSET || !force_leave(diagnosis, names, finding))
		remedy_request_with(diagnosis, advice, finding);
}

static bool syncs_our_render(const struct cluster_state *state)
{
	return statefulset_is_ours(&state->set) && owner_syncs_render(&state->owner);
}

bool remedy_owner(const struct diagnosis *diagnosis, const char *values, const char *field, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	const struct unfinished_change *obstacle = owner_upgrade_obstacle(state);
	_cleanup_free_ char *command = NULL, *words = NULL, *agents = NULL;

	if (state->owner.kind == OWNER_NONE)
		return false;
	agents = values && str_starts_with(values, "server.replicas=") ? owner_agents_warning(state) : NULL;
	if (agents)
		finding_add_evidence(finding, EVIDENCE_STATE, "%s", agents);
	command = owner_advice_command(state, values);
	if (command) {
		finding_set_command(finding, "%s", command);
		return true;
	}
	words = owner_advice_message(state, values, field);
	replace_string(&finding->cause,
	               xasprintf("%s%s%s", finding->cause ? finding->cause : "", finding->cause ? "; " : "", words));
	if (obstacle)
		remedy_resume(diagnosis, obstacle->kind, finding);
	else if (owner_revision_blocks(state))
		finding_set_command(finding, "kubectl consul explain release-unfinished");
	else
		finding_set_command(finding, "kubectl consul explain %s", syncs_our_render(state) ? "gitops" : "helm");
	return true;
}

bool remedy_keeps_data(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct data_volume home = data_volume_of(state, server);

		if (server->has_pod && !data_volume_outlives_pod(&home))
			return false;
	}
	return true;
}

bool remedy_can_roll(const struct cluster_state *state)
{
	const struct kube_statefulset *set = &state->set;

	return set->workload == KUBE_STATEFULSET && str_equal(set->update_strategy, "RollingUpdate") &&
	       set->partition == 0 && kube_statefulset_at_once(set) <= 1 && remedy_keeps_data(state);
}

bool remedy_starts_alone(const struct cluster_state *state)
{
	return (state->expect.known ? state->expect.expect : state->agent.expect) == 1;
}

/* Returns a command that raises the flag in the pod template, or NULL if the value cannot be changed in that way. */
static char *raise_expect_flag(const struct cluster_state *state, int64_t expect)
{
	const struct kube_container *container = state->agent.container;
	const char *flag = state->agent.expect_place;
	_cleanup_free_ char *name = shell_quote(state->set.name), *command = NULL, *args = NULL;

	if (!container || !(str_equal(flag, "-bootstrap-expect=1") || str_equal(flag, "-bootstrap-expect 1")) ||
	    state->owner.kind != OWNER_NONE || !remedy_can_roll(state))
		return NULL;
	command = strv_join(&container->command, "\n", "\n");
	args = strv_join(&container->args, "\n", "\n");
	if (!strstr(command, flag) && !strstr(args, flag))
		return NULL;
	return printed_text(cluster_state_target(state),
	                    "kubectl get statefulset %s {namespace} -o json | sed 's/%s/-bootstrap-expect=%" PRId64
	                    "/g' | kubectl replace -f - {context}",
	                    name, flag, expect);
}

void remedy_raise_expect(const struct diagnosis *diagnosis, int64_t expect, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_free_ char *command = raise_expect_flag(state, expect);
	_cleanup_free_ char *values = owner_advice_size_values(&state->owner, expect, expect);
	_cleanup_free_ char *field = xasprintf("bootstrap_expect to %" PRId64, expect);

	if (state->agent.expect_place)
		finding_add_evidence(finding, EVIDENCE_STATE, "the setting comes from %s", state->agent.expect_place);
	if (command)
		finding_set_command(finding, "%s", command);
	else if (!remedy_owner(diagnosis, values, field, finding))
		finding_set_lookup(finding, EXPLAIN_BOOTSTRAP);
}

/* Returns true, and explains the obstacle, if a scale-up would reuse a PVC that must be deleted first. */
static bool explains_leftover(const struct diagnosis *diagnosis, int64_t replicas, struct finding *finding)
{
	const struct leftover leftover = leftover_find(diagnosis->state, replicas, 0);
	_cleanup_free_ char *text = NULL;

	if (!leftover.fault)
		return false;
	text = leftover_describe(diagnosis->state, leftover);
	finding_add_evidence(finding, EVIDENCE_STATE, "do not add servers yet: %s", text);
	finding_set_lookup(finding, "kubectl consul explain scale");
	return true;
}

void remedy_scale(const struct diagnosis *diagnosis, int64_t replicas, struct finding *finding)
{
	int64_t running = diagnosis->state->set.replicas;
	_cleanup_free_ char *values = owner_advice_size_values(&diagnosis->state->owner, replicas, running);
	_cleanup_free_ char *field = xasprintf("replicas and bootstrap_expect to %" PRId64, replicas);

	if (explains_leftover(diagnosis, replicas, finding))
		return;
	if (replicas != running && syncs_our_render(diagnosis->state)) {
		replace_string(
		    &finding->cause,
		    xasprintf("%s%spause the sync of %s, set replicas: %" PRId64
		              " in the values file, run deploy, and then commit the newly rendered manifests",
		              finding->cause ? finding->cause : "", finding->cause ? "; " : "",
		              diagnosis->state->owner.title, replicas));
		finding_set_command(finding, "kubectl consul explain gitops");
		return;
	}
	if (running <= 1 && replicas > running && remedy_owner(diagnosis, values, field, finding))
		return;
	/* `scale` refuses to add a server in bootstrap mode, unless it can change the setting. */
	if (replicas > running && remedy_starts_alone(diagnosis->state) && !statefulset_is_ours(&diagnosis->state->set))
		finding_set_lookup(finding, EXPLAIN_BOOTSTRAP);
	else
		remedy_request_with(diagnosis, (struct advice){ .kind = ADVICE_SCALE, .replicas = replicas }, finding);
}

/*
 * Returns the number of replicas that the StatefulSet needs to include all these pods, or 0 if it already has enough.
 */
static int64_t replicas_for(const struct kube_statefulset *set, const struct strv *pods)
{
	int64_t replicas = set->replicas;

	for (size_t i = 0; i < pods->count; i++) {
		int64_t ordinal = kube_ordinal(set->name, pods->items[i]);

		if (ordinal >= 0 && ordinal - set->ordinal_start >= replicas)
			replicas = ordinal - set->ordinal_start + 1;
	}
	return replicas > set->replicas ? replicas : 0;
}

static void add_scale_back(const struct cluster_state *state, const struct kube_statefulset *set,
                           const struct strv *pods, struct strv *commands)
{
	int64_t replicas = replicas_for(set, pods);
	_cleanup_free_ char *name = shell_quote(set->name),
	                    *values = owner_advice_size_values(&state->owner, replicas, replicas);
	bool is_undone = set == &state->set && state->owner.replicas_known && state->owner.replicas < replicas;
	char *lasting = is_undone ? owner_advice_command(state, values) : NULL;

	if (!lasting && set == &state->set && replicas > 1 && remedy_starts_alone(state)) {
		_cleanup_free_ char *raise = raise_expect_flag(state, replicas);

		strv_add(commands, raise ? raise : EXPLAIN_BOOTSTRAP);
		if (!raise)
			return;
	}
	if (lasting)
		strv_take(commands, lasting);
	else if (replicas > 0)
		strv_take(commands, printed_text(cluster_state_target(state),
		                                 "kubectl scale statefulset/%s --replicas=%" PRId64 " {namespace}",
		                                 name, replicas));
}

static bool has_foreign_claim(const struct cluster_state *state, const struct strv *pods)
{
	return leftover_find(state, replicas_for(&state->set, pods), LEFTOVER_HARMLESS | LEFTOVER_UNKNOWN_ORIGIN).fault;
}

char *remedy_scale_back(const struct cluster_state *state, const struct strv *pods)
{
	_cleanup_strv_ struct strv commands = STRV_INIT;

	if (has_foreign_claim(state, pods))
		return xstrdup("kubectl consul explain CON127");
	add_scale_back(state, &state->set, pods, &commands);
	for (size_t i = 0; i < state->other_count; i++)
		add_scale_back(state, &state->others[i], pods, &commands);
	return strv_join(&commands, " && ", " && ");
}

void remedy_start_again(const struct cluster_state *state, const struct strv *pods, struct finding *finding)
{
	_cleanup_free_ char *command = remedy_scale_back(state, pods);

	finding_set_command(finding, "%s", command);
	if (!has_foreign_claim(state, pods))
		finding_set_advice(finding, (struct advice){ .kind = ADVICE_SCALE_BACK, .servers = *pods });
}

char *remedy_environment(const struct server *server)
{
	_cleanup_strv_ struct strv variables = STRV_INIT;
	_cleanup_buf_ struct buf text = BUF_TEXT;

	agent_cli_environment(&server->agent, server->pod.ip, &variables);
	if (variables.count > 0)
		buf_adds(&text, "env ");
	for (size_t i = 0; i < variables.count; i++) {
		_cleanup_free_ char *word = shell_quote(variables.items[i]);

		buf_addf(&text, "%s ", word);
	}
	return buf_detach(&text);
}

void remedy_join(const struct diagnosis *diagnosis, const struct server_info *info, const char *address,
                 struct finding *finding)
{
	const struct kube_container *container = info->server->container;
	_cleanup_free_ char *name = container ? shell_quote(container->name) : NULL;
	_cleanup_free_ char *environment = remedy_environment(info->server);
	bool has_acls = info->server->view.self.acls_enabled == 1 || diagnosis->state->token.source != TOKEN_NONE;

	if (has_acls || !name)
		finding_set_command(finding, "kubectl delete pod %s {namespace} --wait=false", info->word);
	else
		finding_set_command(finding, "kubectl exec %s {namespace} -c %s -- %sconsul join %s", info->word, name,
		                    environment, address);
	finding->advice.kind = ADVICE_JOIN;
}

void remedy_parallel(const struct diagnosis *diagnosis, struct finding *finding)
{
	if (remedy_owner(diagnosis, NULL, "podManagementPolicy: Parallel", finding))
		return;
	/*
	 * With the PVC retention policy whenDeleted: Delete, Kubernetes can delete a PVC despite --cascade=orphan. See
	 * consul/definition/claim_retention.h.
	 */
	if (diagnosis->state->set.owns_claims) {
		finding_set_cause(finding,
		                  "%s; the StatefulSet must be re-created, so first protect its PVCs with the next "
		                  "command, then run health again",
		                  finding->cause);
		finding_set_command(
		    finding,
		    "kubectl patch statefulset %s {namespace} -p "
		    "'{\"spec\":{\"persistentVolumeClaimRetentionPolicy\":{\"whenDeleted\":\"Retain\"}}}'",
		    diagnosis->set_word);
		return;
	}
	finding_set_command(finding,
	                    "kubectl get statefulset %s {namespace} -o json | sed 's/\"OrderedReady\"/\"Parallel\"/' | "
	                    "kubectl replace --force --cascade=orphan -f - {context}",
	                    diagnosis->set_word);
	finding->advice.kind = ADVICE_PARALLEL;
}

void remedy_publish(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_free_ char *service = shell_quote(diagnosis->state->set.service_name);

	if (remedy_owner(diagnosis, NULL, "publishNotReadyAddresses: true", finding))
		return;
	finding_set_command(finding,
	                    "kubectl patch service %s {namespace} -p '{\"spec\":{\"publishNotReadyAddresses\":true}}'",
	                    service);
}

static bool configures_node_id(const struct kube_container *container)
{
	const struct strv *const words[] = { &container->command, &container->args };

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		for (size_t k = 0; k < words[i]->count; k++)
			if (strstr(words[i]->items[k], "-node-id"))
				return true;
	return false;
}

void remedy_node_id(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	const struct kube_container *container = info->server->container;
	_cleanup_free_ char *name = container ? shell_quote(container->name) : NULL;
	_cleanup_free_ char *data_dir = data_volume_path(info->server), *directory = shell_quote(data_dir);
	bool is_configured = !container || configures_node_id(container);

	if (is_configured && remedy_owner(diagnosis, NULL, "a different -node-id for each server", finding))
		return;
	if (is_configured)
		finding_set_command(finding, "kubectl edit %s %s {namespace}",
		                    kube_workload_word(diagnosis->state->set.workload), diagnosis->set_word);
	else
		finding_set_command(finding,
		                    "kubectl exec %s {namespace} -c %s -- rm %s/node-id && kubectl delete pod %s "
		                    "{namespace} --wait=false",
		                    info->word, name, directory, info->word);
}

void remedy_keyring(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	const struct server *from = diagnosis->members_of;
	_cleanup_free_ char *source = NULL, *source_container = NULL, *container = NULL, *pack = NULL,
	                    *directory = NULL;
	_cleanup_free_ char *from_dir = data_volume_path(from), *to_dir = data_volume_path(info->server);

	if (diagnosis->state->set.claim_templates.count == 0 || !from->container || !info->server->container) {
		remedy_explain(finding); /* Without a PVC, the copied keys would be deleted with the pod. */
		return;
	}
	source = shell_quote(from->name);
	source_container = shell_quote(from->container->name);
	container = shell_quote(info->server->container->name);
	directory = shell_quote(to_dir);
	replace_string(&from_dir, xasprintf("cd %s/serf && tar cf - *.keyring", from_dir));
	pack = shell_quote(from_dir);
	finding_set_command(finding,
	                    "kubectl exec %s {namespace} -c %s -- sh -c %s | kubectl exec -i %s {namespace} -c %s -- "
	                    "tar xf - -C %s/serf && kubectl delete pod %s {namespace} --wait=false",
	                    source, source_container, pack, info->word, container, directory, info->word);
}

void remedy_plugin(const struct diagnosis *diagnosis, const char *words, struct finding *finding)
{
	if (!explains_instead(diagnosis, finding))
		finding_set_command(finding, "kubectl consul %s {set}", words);
}

char *remedy_request_text(struct command_target target, const struct advice *advice)
{
	static const char *const commands[] = {
		[ADVICE_SCALE] = "kubectl consul scale",
		[ADVICE_REAP] = "kubectl consul reap",
		[ADVICE_RESTART] = "kubectl consul restart",
		[ADVICE_REPLACE] = "kubectl consul replace",
		[ADVICE_RECOVER] = "kubectl consul recover",
		[ADVICE_INSPECT] = "kubectl consul recover",
		[ADVICE_ROTATE_CERTS] = "kubectl consul rotate certs",
		[ADVICE_ROTATE_CA] = "kubectl consul rotate ca",
		[ADVICE_ROTATE_GOSSIP_KEY] = "kubectl consul rotate gossip-key",
	};
	_cleanup_free_ char *operands =
	    advice->kind == ADVICE_SCALE ? xasprintf(" %" PRId64, advice->replicas) : shell_quote_all(&advice->servers);

	assert(advice->kind < ARRAY_SIZE(commands) && commands[advice->kind]);
	return printed_text(target, "%s%s {set}", commands[advice->kind], operands);
}

void remedy_request_with(const struct diagnosis *diagnosis, struct advice advice, struct finding *finding)
{
	_cleanup_free_ char *command = remedy_request_text(finding->target, &advice);

	if (explains_instead(diagnosis, finding))
		return;
	if (finding->is_lookup)
		replace_string(&finding->fallback, TAKE(finding->command));
	finding_set_command(finding, "%s", command);
	finding_set_advice(finding, advice);
}

/*
 * Suggests a command with which an administrator allows the user to read the Secret that contains the token. Returns
 * false if the user is unknown.
 */
static bool grant_secret(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_free_ char *user = permission_error_user(gaps_error(&diagnosis->state->gaps, GAP_KEY_TOKEN));
	_cleanup_free_ char *user_word = user ? shell_quote(user) : NULL;
	_cleanup_free_ char *secret = access_secret(&diagnosis->state->set, &diagnosis->state->owner);
	_cleanup_free_ char *secret_word = shell_quote(secret);
	_cleanup_free_ char *space = shell_quote(diagnosis->state->namespace_name);
	const char *set = diagnosis->set_word;

	if (!user)
		return false;
	finding_set_command(
	    finding,
	    "kubectl create role %s-token -n %s {admin} --verb=get --resource=secrets --resource-name=%s "
	    "&& kubectl create rolebinding %s-token -n %s {admin} --role=%s-token --user=%s",
	    set, space, secret_word, set, space, set, user_word);
	return true;
}

void remedy_grant_stream(const struct diagnosis *diagnosis, const struct err *err, const char *stream,
                         struct finding *finding)
{
	_cleanup_free_ char *user = permission_error_user(err), *user_word = user ? shell_quote(user) : NULL;
	_cleanup_free_ char *space = shell_quote(diagnosis->state->namespace_name);
	_cleanup_free_ char *name = xasprintf("%s-%s", diagnosis->state->set.name, stream), *role = shell_quote(name);
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	if (!user) {
		remedy_explain(finding);
		return;
	}
	FOR_EACH_SERVER (info, diagnosis)
		strv_add(&pods, info->word);
	names = strv_join(&pods, " --resource-name=", " --resource-name=");
	finding_set_command(finding,
	                    "kubectl create role %s -n %s {admin} --verb=get,create --resource=pods/%s "
	                    "--resource-name=%s "
	                    "&& kubectl create rolebinding %s -n %s {admin} --role=%s --user=%s",
	                    role, space, stream, names, role, space, role, user_word);
}

void remedy_acl(const struct diagnosis *diagnosis, enum agent_via refused, struct finding *finding)
{
	const struct token_state *token = &diagnosis->state->token;
	const struct err *unread = gaps_error(&diagnosis->state->gaps, GAP_KEY_TOKEN);

	if (unread->kind == ERR_FORBIDDEN && grant_secret(diagnosis, finding))
		return;
	if (acl_denial_lacks_leader(diagnosis) || acl_denial_is_half_enabled(diagnosis) ||
	    acl_denial_is_local(diagnosis))
		remedy_errors(finding);
	else if (!diagnosis->state->owner.is_chart && (unread->kind == ERR_NOT_FOUND || token->source == TOKEN_FOUND))
		remedy_plugin(diagnosis, "deploy --reset-acls", finding);
	else if (refused == VIA_TUNNEL && token->source == TOKEN_NONE && !err_is_set(unread))
		remedy_health("--via exec", finding);
	else
		finding_set_command(finding, "kubectl consul explain acl-denied");
}

/* Returns the number of seconds until the pods have the current certificate files. */
static int64_t sync_wait_s(const struct cluster_state *state)
{
	int64_t synced_at = state->taken_at;

	ARRAY_FOR_EACH (cert, state->diagnostics.certs.items, state->diagnostics.certs.count) {
		const struct object_change *change =
		    investigation_change_of(&state->diagnostics.investigation, strstr(cert->place, "secret/"));

		if (change && change->at + SECRET_SYNC_S > synced_at)
			synced_at = change->at + SECRET_SYNC_S;
	}
	return synced_at - state->taken_at;
}

void remedy_reload(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding)
{
	const int64_t wait_s = sync_wait_s(diagnosis->state);
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *words = NULL;

	for (size_t i = 0; i < group->count; i++)
		strv_add(&pods, server_name(group->infos[i]));
	words = shell_quote_all(&pods);
	finding_set_command(finding, "for p in%s; do kubectl consul exec {set} --pod \"$p\" -- reload; done", words);
	if (wait_s == 0)
		return;
	finding_add_evidence(
	    finding, EVIDENCE_CHANGE,
	    "the Secret has just changed, so the command waits until Kubernetes has updated the pods' files");
	replace_string(&finding->command, xasprintf("sleep %" PRId64 "; %s", wait_s, finding->command));
}

void remedy_resume(const struct diagnosis *diagnosis, enum unfinished_kind kind, struct finding *finding)
{
	static const enum advice_kind advised[UNFINISHED_KINDS] = {
		[UNFINISHED_DEPLOY] = ADVICE_RESUME,
		[UNFINISHED_RESTART] = ADVICE_RESTART,
		[UNFINISHED_CERTIFICATE] = ADVICE_ROTATE_CERTS,
		[UNFINISHED_CA] = ADVICE_ROTATE_CA,
		[UNFINISHED_GOSSIP_KEY] = ADVICE_ROTATE_GOSSIP_KEY,
		[UNFINISHED_TOKEN_ROTATION] = ADVICE_ROTATE_TOKENS,
	};
	struct unfinished_change change = diagnosis->state->unfinished.of[kind];
	_cleanup_free_ char *arguments = NULL;

	/* An earlier release can leave a deploy unfinished without recording it. */
	change.kind = kind;
	arguments = unfinished_resume_arguments(&change);
	/* With this option, a paused deploy stays paused for as long as it finds an outdated client. */
	if (kind == UNFINISHED_DEPLOY && change.phase == UNFINISHED_PAUSED)
		replace_string(&arguments, xasprintf("%s --pause", arguments));
	if (kind == UNFINISHED_RESTART)
		remedy_request(diagnosis, ADVICE_RESTART, finding);
	else
		remedy_plugin(diagnosis, arguments, finding);
	if (diagnosis->state->set.workload == KUBE_STATEFULSET)
		finding_set_advice(finding, (struct advice){ .kind = advised[kind] });
}
