/* See include/consul/health/remedy.h. */
#include "consul/health/remedy.h"

#include <inttypes.h>

#include "consul/agent/permission_error.h"
#include "consul/agent/query_transport.h"
#include "consul/health/acl_denial.h"
#include "consul/health/snapshot_advice.h"
#include "consul/model/data_too_new.h"
#include "consul/model/owner_advice.h"
#include "consul/observe/data_dir.h"
#include "util/buf.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

void remedy_logs(const struct place *place, bool previous, struct finding *finding)
{
	const struct kube_container *container = place->server->container;
	_cleanup_free_ char *name = container ? shell_word(container->name) : NULL;

	finding_set_command(finding, "kubectl logs %s {namespace}%s%s%s", place->word, name ? " -c " : "",
	                    name ? name : "", previous ? " --previous" : "");
}

void remedy_describe_pod(const struct place *place, struct finding *finding)
{
	finding_set_command(finding, "kubectl describe pod %s {namespace}", place->word);
}

void remedy_save(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_free_ char *command =
	    backup_source(diagnosis->snapshot) ? backup_command(diagnosis->snapshot, "save") : NULL;

	if (command)
		finding_set_command(finding, "%s", command);
	else
		remedy_explain(finding);
}

void remedy_newer_image(const struct diagnosis *diagnosis, const struct place *place, struct finding *finding)
{
	_cleanup_free_ char *command = newer_command(diagnosis->snapshot, place->server);

	finding_set_command(finding, "%s", command);
}

void remedy_describe_node(const struct place *place, struct finding *finding)
{
	_cleanup_free_ char *word = shell_word(place->server->pod.node);

	finding_set_command(finding, "kubectl describe node %s {context}", word);
}

void remedy_describe_set(const struct diagnosis *diagnosis, struct finding *finding)
{
	finding_set_command(finding, "kubectl describe %s %s {namespace}",
	                    kube_workload_word(diagnosis->snapshot->set.workload), diagnosis->set_word);
}

void remedy_list_pods(struct finding *finding)
{
	finding_set_command(finding, "kubectl get pods {namespace} -o wide");
}

void remedy_find_address(const char *address, struct finding *finding)
{
	_cleanup_free_ char *word = shell_word(address);

	finding_set_command(finding, "kubectl get pods -A -o wide --field-selector=status.podIP=%s {context}", word);
}

void remedy_health(const char *option, struct finding *finding)
{
	finding_set_command(finding, "kubectl consul health %s {set}", option);
}

void remedy_errors(struct finding *finding)
{
	finding_set_command(finding, "kubectl consul logs --errors --since 5m {set}");
}

void remedy_explain(struct finding *finding)
{
	finding_set_command(finding, "kubectl consul explain %s", finding->kind->name);
}

/* Other commands refuse if no StatefulSet runs the servers: then the finding points to its explanation. */
static bool explains_instead(const struct diagnosis *diagnosis, struct finding *finding)
{
	if (diagnosis->snapshot->set.workload == KUBE_STATEFULSET)
		return false;
	remedy_explain(finding);
	return true;
}

/* With the consul command in a live server. False: there is none. */
static bool force_leave(const struct diagnosis *diagnosis, const struct strv *words, struct finding *finding)
{
	_cleanup_strv_ struct strv commands = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	FOR_EACH_PLACE (place, diagnosis) {
		const struct kube_container *container = place->server->container;
		_cleanup_free_ char *name = container ? shell_word(container->name) : NULL;

		if (!place->live || !name)
			continue;
		for (size_t i = 0; i < words->count; i++)
			strv_take(&commands, where_text(snapshot_where(diagnosis->snapshot),
			                                "kubectl exec %s {namespace} -c %s -- consul force-leave %s",
			                                place->word, name, words->items[i]));
		text = strv_join(&commands, " && ", " && ");
		finding_set_command(finding, "%s", text);
		return true;
	}
	return false;
}

/* A server of this StatefulSet that was scaled away: reap finds it without its name. */
static bool is_of_this_set(const struct diagnosis *diagnosis, const char *name)
{
	int64_t ordinal = kube_ordinal(diagnosis->snapshot->set.name, name);

	return ordinal >= 0 && !snapshot_wants_ordinal(diagnosis->snapshot, ordinal);
}

void remedy_reap(const struct diagnosis *diagnosis, const struct strv *names, struct finding *finding)
{
	_cleanup_strv_ struct strv words = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	bool all_ours = true;

	for (size_t i = 0; i < names->count; i++) {
		_cleanup_free_ char *word = shell_word(names->items[i]);

		strv_add(&words, word);
		all_ours &= is_of_this_set(diagnosis, names->items[i]);
	}
	if (diagnosis->snapshot->set.workload != KUBE_STATEFULSET && force_leave(diagnosis, &words, finding))
		return;
	list = strv_join(&words, " ", " ");
	if (!explains_instead(diagnosis, finding))
		finding_set_command(finding, "kubectl consul reap%s%s {set}", all_ours ? "" : " ",
		                    all_ours ? "" : list);
}

bool remedy_owner(const struct diagnosis *diagnosis, const char *values, const char *field, struct finding *finding)
{
	const struct snapshot *snapshot = diagnosis->snapshot;
	_cleanup_free_ char *command = NULL, *words = NULL, *cause = NULL;

	if (snapshot->owner.kind == OWNER_NONE)
		return false;
	command = owner_way_command(snapshot, values);
	if (command) {
		finding_set_command(finding, "%s", command);
		return true;
	}
	words = owner_way_words(snapshot, values, field);
	cause = TAKE(finding->cause);
	finding_set_cause(finding, "%s%s%s", cause ? cause : "", cause ? "; " : "", words);
	finding_set_command(finding, "kubectl consul explain helm");
	return true;
}

void remedy_scale(const struct diagnosis *diagnosis, int64_t replicas, struct finding *finding)
{
	int64_t running = diagnosis->snapshot->set.replicas;
	_cleanup_free_ char *values = owner_way_size_values(replicas, running);
	_cleanup_free_ char *field = xasprintf("replicas and bootstrap_expect to %" PRId64, replicas);

	if (running <= 1 && replicas > running && remedy_owner(diagnosis, values, field, finding))
		return;
	if (!explains_instead(diagnosis, finding))
		finding_set_command(finding, "kubectl consul scale %" PRId64 " {set}", replicas);
}

/* The replicas that the highest ordinal of these pods needs; 0: the set has as many. */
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

static void add_scale_back(const struct snapshot *snapshot, const struct kube_statefulset *set, const struct strv *pods,
                           struct strv *commands)
{
	int64_t replicas = replicas_for(set, pods);
	_cleanup_free_ char *name = shell_word(set->name), *values = owner_way_size_values(replicas, replicas);
	bool is_undone = set == &snapshot->set && snapshot->owner.replicas_known && snapshot->owner.replicas < replicas;
	char *lasting = is_undone ? owner_way_command(snapshot, values) : NULL;

	if (lasting)
		strv_take(commands, lasting);
	else if (replicas > 0)
		strv_take(commands, where_text(snapshot_where(snapshot),
		                               "kubectl scale statefulset/%s --replicas=%" PRId64 " {namespace}", name,
		                               replicas));
}

char *remedy_scale_back(const struct snapshot *snapshot, const struct strv *pods)
{
	_cleanup_strv_ struct strv commands = STRV_INIT;

	add_scale_back(snapshot, &snapshot->set, pods, &commands);
	for (size_t i = 0; i < snapshot->other_count; i++)
		add_scale_back(snapshot, &snapshot->others[i], pods, &commands);
	return strv_join(&commands, " && ", " && ");
}

char *remedy_environment(const struct server *server)
{
	_cleanup_strv_ struct strv variables = STRV_INIT;
	_cleanup_buf_ struct buf text = BUF_TEXT;

	ask_cli_environment(&server->agent, server->pod.ip, &variables);
	if (variables.count > 0)
		buf_adds(&text, "env ");
	for (size_t i = 0; i < variables.count; i++) {
		_cleanup_free_ char *word = shell_word(variables.items[i]);

		buf_addf(&text, "%s ", word);
	}
	return buf_detach(&text);
}

void remedy_join(const struct diagnosis *diagnosis, const struct place *place, const char *address,
                 struct finding *finding)
{
	const struct kube_container *container = place->server->container;
	_cleanup_free_ char *name = container ? shell_word(container->name) : NULL;
	_cleanup_free_ char *environment = remedy_environment(place->server);
	bool has_acls = place->server->view.self.acls_enabled == 1 || diagnosis->snapshot->token.source != TOKEN_NONE;

	if (has_acls || !name)
		finding_set_command(finding, "kubectl delete pod %s {namespace}", place->word);
	else
		finding_set_command(finding, "kubectl exec %s {namespace} -c %s -- %sconsul join %s", place->word, name,
		                    environment, address);
}

void remedy_parallel(const struct diagnosis *diagnosis, struct finding *finding)
{
	if (remedy_owner(diagnosis, NULL, "podManagementPolicy: Parallel", finding))
		return;
	finding_set_command(finding,
	                    "kubectl get statefulset %s {namespace} -o json | sed 's/\"OrderedReady\"/\"Parallel\"/' | "
	                    "kubectl replace --force --cascade=orphan -f - {context}",
	                    diagnosis->set_word);
}

void remedy_publish(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_free_ char *service = shell_word(diagnosis->snapshot->set.service_name);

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

void remedy_node_id(const struct diagnosis *diagnosis, const struct place *place, struct finding *finding)
{
	const struct kube_container *container = place->server->container;
	_cleanup_free_ char *name = container ? shell_word(container->name) : NULL;
	_cleanup_free_ char *data_dir = remains_data_dir(place->server), *directory = shell_word(data_dir);
	bool is_configured = !container || configures_node_id(container);

	if (is_configured && remedy_owner(diagnosis, NULL, "another -node-id for each server", finding))
		return;
	if (is_configured)
		finding_set_command(finding, "kubectl edit %s %s {namespace}",
		                    kube_workload_word(diagnosis->snapshot->set.workload), diagnosis->set_word);
	else
		finding_set_command(
		    finding, "kubectl exec %s {namespace} -c %s -- rm %s/node-id && kubectl delete pod %s {namespace}",
		    place->word, name, directory, place->word);
}

void remedy_keyring(const struct diagnosis *diagnosis, const struct place *place, struct finding *finding)
{
	const struct server *from = diagnosis->members_of;
	_cleanup_free_ char *source = NULL, *source_container = NULL, *container = NULL, *pack = NULL,
	                    *directory = NULL;
	_cleanup_free_ char *from_dir = remains_data_dir(from), *to_dir = remains_data_dir(place->server);

	if (diagnosis->snapshot->set.claim_templates.count == 0 || !from->container || !place->server->container) {
		remedy_explain(finding); /* the copied keys would be deleted with the pod */
		return;
	}
	source = shell_word(from->name);
	source_container = shell_word(from->container->name);
	container = shell_word(place->server->container->name);
	directory = shell_word(to_dir);
	replace_string(&from_dir, xasprintf("cd %s/serf && tar cf - *.keyring", from_dir));
	pack = shell_word(from_dir);
	finding_set_command(finding,
	                    "kubectl exec %s {namespace} -c %s -- sh -c %s | kubectl exec -i %s {namespace} -c %s -- "
	                    "tar xf - -C %s/serf && kubectl delete pod %s {namespace}",
	                    source, source_container, pack, place->word, container, directory, place->word);
}

void remedy_config(struct finding *finding)
{
	finding_set_command(finding, "kubectl config view --minify {context}");
}

void remedy_plugin(const struct diagnosis *diagnosis, const char *words, struct finding *finding)
{
	if (!explains_instead(diagnosis, finding))
		finding_set_command(finding, "kubectl consul %s {set}", words);
}

/* For an administrator: gives the user the right to read the Secret with the token. False: the user is not known. */
static bool grant_secret(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_free_ char *user = refusal_user(&diagnosis->snapshot->token.err);
	_cleanup_free_ char *user_word = user ? shell_word(user) : NULL;
	_cleanup_free_ char *secret = access_secret(&diagnosis->snapshot->set, &diagnosis->snapshot->owner);
	_cleanup_free_ char *secret_word = shell_word(secret);
	_cleanup_free_ char *space = shell_word(diagnosis->snapshot->namespace_name);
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

void remedy_acl(const struct diagnosis *diagnosis, enum ask_way refused, struct finding *finding)
{
	const struct token_state *token = &diagnosis->snapshot->token;

	if (token->err.kind == ERR_FORBIDDEN && grant_secret(diagnosis, finding))
		return;
	if (refusal_lacks_leader(diagnosis))
		remedy_health("--watch", finding);
	else if (!diagnosis->snapshot->owner.is_chart &&
	         (token->err.kind == ERR_NOT_FOUND || token->source == TOKEN_FOUND))
		remedy_plugin(diagnosis, "deploy", finding);
	else if (refused == ASK_TUNNEL && token->source == TOKEN_NONE && !err_is_set(&token->err))
		remedy_health("--via exec", finding);
	else
		finding_set_command(finding, "kubectl consul explain acl-denied");
}
