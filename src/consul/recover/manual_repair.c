/*
 * Commands with which the user repairs servers that do not start with their data. Nothing can be executed in a
 * container that does not run, so that a separate pod mounts the claim.
 */

#include "consul/health/diagnosis.h"
#include "consul/model/logs/data_too_new.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/owners/injector.h"
#include "consul/model/user.h"
#include "kube/objects/sidecar.h"
#include "planner.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

#define CONTAINER "repair"

/* The server to repair. Owns its strings. */
struct repair_target {
	const struct recovery_server *row;
	const char *image;
	char *claim;
	char *data_dir;
	char *helper; /* the pod */
	bool has_injector_label;
	struct command_target target;
	char *pod; /* quoted for a shell, like all below */
	char *claim_word;
	char *helper_word;
};

static void repair_target_release(struct repair_target *target)
{
	free(target->claim);
	free(target->data_dir);
	free(target->helper);
	free(target->pod);
	free(target->claim_word);
	free(target->helper_word);
}

/* False: it is not known which claim has its data. */
static bool repair_target_begin(const struct recovery_planner *planner, const struct recovery_server *row,
                                struct repair_target *target)
{
	const struct cluster_state *state = planner->state;
	const struct strv *templates = &state->set.claim_templates;
	const struct kube_container *container = row->server->container;

	*target =
	    (struct repair_target){ .row = row, .target = cluster_state_target(state), .pod = shell_quote(row->name) };
	if (templates->count != 1 || !container || !container->image)
		return false;
	target->image = container->image;
	target->has_injector_label = state->shares_injector_label;
	target->claim = xasprintf("%s-%s", templates->items[0], row->name);
	target->data_dir = row->dir->path ? xstrdup(row->dir->path) : data_volume_path(row->server);
	target->helper = xasprintf("%s-repair", row->name);
	target->claim_word = shell_quote(target->claim);
	target->helper_word = shell_quote(target->helper);
	return true;
}

/* Builders are laid out as the YAML they become. */
/* clang-format off */

/*
 * It passes the restricted level of pod security, has the account and the user of the server, and runs on the node where the
 * claim is mounted.
 */
static cJSON *helper_pod(const struct repair_target *target)
{
	const struct kube_pod *pod = &target->row->server->pod;
	cJSON *metadata = kube_without_sidecars(json_object("name", json_string(target->helper), NULL));

	if (target->has_injector_label)
		injector_add_label(metadata);
	return json_object(
		"apiVersion", json_string("v1"),
		"kind", json_string("Pod"),
		"metadata", metadata,
		"spec", json_object(
			"nodeName", json_string(pod->node),
			"serviceAccountName", json_string(pod->service_account),
			"restartPolicy", json_string("Never"),
			"securityContext", json_object(
				"runAsNonRoot", json_bool(true),
				"runAsUser", json_int(pod->user ? pod->user : CONSUL_USER),
				"runAsGroup", json_int(pod->group ? pod->group : CONSUL_GROUP),
				"seccompProfile", json_object("type", json_string("RuntimeDefault"), NULL),
				NULL),
			"containers", json_array(json_object(
				"name", json_string(CONTAINER),
				"image", json_string(target->image),
				"command", json_array(json_string("/bin/sh"), json_string("-c"), json_string("sleep 3600")),
				"securityContext", json_object(
					"allowPrivilegeEscalation", json_bool(false),
					"capabilities", json_object("drop", json_array(json_string("ALL")), NULL),
					NULL),
				"volumeMounts", json_array(json_object(
					"name", json_string("data"),
					"mountPath", json_string(target->data_dir),
					NULL)),
				NULL)),
			"volumes", json_array(json_object(
				"name", json_string("data"),
				"persistentVolumeClaim", json_object("claimName", json_string(target->claim), NULL),
				NULL)),
			NULL),
		NULL);
}

/* clang-format on */

/*
 * Creates the pod, waits for it, and runs steps. All of it is one shell command: after a failure the shell must not
 * continue and delete something. guard: a condition, "TEST &&\n", or "".
 */
static void add_block(struct strv *commands, const struct repair_target *target, const char *guard, const char *steps)
{
	_cleanup_json_ cJSON *pod = helper_pod(target);
	_cleanup_free_ char *manifest = yaml_text(pod);

	strv_take(commands, printed_text(target->target,
	                                 "%skubectl apply {namespace} -f - <<'END' &&\n%sEND\nkubectl wait pod/%s "
	                                 "{namespace} --for=condition=Ready --timeout=2m &&\n%s",
	                                 guard, manifest, target->helper_word, steps));
}

/*
 * Removes one file, wherever the data directory is on the volume. The server's pod stays: a new pod has another
 * address, and a leader removes such a voter before it adds it again, which costs the quorum while another voter is
 * dead (tried on 1.8.7).
 */
static void remove_file(struct strv *commands, const struct repair_target *target, const char *why, const char *file)
{
	_cleanup_free_ char *directory = shell_quote(target->data_dir);
	_cleanup_free_ char *script = xasprintf("rm -f %s/%s %s/*/%s", directory, file, directory, file);
	_cleanup_free_ char *script_word = shell_quote(script);
	_cleanup_free_ char *steps = printed_text(target->target,
	                                          "kubectl exec %s {namespace} -c " CONTAINER
	                                          " -- sh -c %s &&\nkubectl delete pod %s {namespace} --now",
	                                          target->helper_word, script_word, target->helper_word);

	strv_addf(commands, "# %s %s%s", target->row->name, why,
	          target->row->server->pod.user ? "" : ". If Consul runs as another user, change runAsUser below");
	add_block(commands, target, "", steps);
	strv_addf(commands, "# Kubernetes restarts %s within 5 minutes", target->row->name);
}

/*
 * Saves the unreadable data on the workstation; the server then joins the others without data. The archive gets its
 * name, and the claim is deleted, only if tar can read all of the archive and raft's files are in it.
 */
static void start_empty(struct strv *commands, const struct repair_target *target)
{
	_cleanup_free_ char *directory = shell_quote(target->data_dir);
	_cleanup_free_ char *file = xasprintf("%s-data.tar", target->row->name), *word = shell_quote(file);
	/* An earlier copy may be the only one. */
	_cleanup_free_ char *guard = xasprintf("test ! -e %s &&\n", word);
	_cleanup_free_ char *steps =
	    printed_text(target->target,
	                 "kubectl exec %s {namespace} -c " CONTAINER " -- tar cf - -C %s . > %s.part &&\n"
	                 "tar tf %s.part > /dev/null &&\n"
	                 "tar tf %s.part | grep '/raft/.' &&\n"
	                 "mv %s.part %s &&\n"
	                 "kubectl delete pod %s {namespace} --now &&\n"
	                 "kubectl delete pvc %s {namespace} --wait=false &&\n"
	                 "kubectl delete pod %s {namespace}",
	                 target->helper_word, directory, word, word, word, word, word, target->helper_word,
	                 target->claim_word, target->pod);

	strv_addf(commands,
	          "# %s: save a copy of its data, and restart it without data; it joins when the others have a leader",
	          target->row->name);
	add_block(commands, target, guard, steps);
}

/* One command repairs all servers with this trouble. */
static void go_back(struct recovery_planner *planner, const struct recovery_server *row)
{
	struct strv *commands = &planner->recovery->commands;
	_cleanup_free_ char *command = data_too_new_command(planner->state, row->server);

	strv_addf(commands, "# %s needs the newer image that wrote its data; do not delete the data", row->name);
	strv_add_once(commands, command);
}

static void add_commands(struct recovery_planner *planner, const struct recovery_server *row)
{
	struct strv *commands = &planner->recovery->commands;
	_cleanup_(repair_target_release) struct repair_target target = { 0 };

	if (data_too_new(row->dir->startup_error))
		go_back(planner, row);
	else if (!repair_target_begin(planner, row, &target))
		strv_take(commands,
		          printed_text(target.target,
		                       "# %s: find the volume with its data: kubectl describe pod %s {namespace}",
		                       row->name, target.pod));
	else if (row->dir->startup_error == STARTUP_TOO_OLD)
		remove_file(commands, &target, "was away for too long: remove the file that says so",
		            "server_metadata.json");
	else if (row->dir->startup_error == STARTUP_BAD_PEERS)
		remove_file(commands, &target, "starts without this file", "raft/peers.json");
	else if (row->dir->startup_error == STARTUP_BAD_METADATA)
		remove_file(commands, &target, "starts without this file", "server_metadata.json");
	else
		start_empty(commands, &target);
}

/* `replace` needs all other servers as live voters. False: the user has to do it by hand. */
static bool add_replace(struct recovery_planner *planner)
{
	const struct recovery *recovery = planner->recovery;
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *words = NULL;
	int64_t size = cluster_state_size(planner->state);

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (row->role == ROLE_BROKEN && row->dir->startup_error == STARTUP_CORRUPT &&
		    row->server->ordinal >= 0 && data_volume_claim(planner->state, row->server))
			strv_add(&pods, row->name);
	if (pods.count == 0 || size < 3 || planner->led_voters + (int64_t)pods.count < size)
		return false;
	words = shell_quote_all(&pods);
	strv_add(&planner->recovery->commands, "# a new volume, and the data from the leader");
	strv_take(&planner->recovery->commands,
	          printed_text(cluster_state_target(planner->state), "kubectl consul replace%s {set}", words));
	return true;
}

/* First the servers with intact data: they may be enough for a quorum. */
void recovery_add_commands(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;

	if (planner->led_voters > 0 && add_replace(planner))
		return;
	for (int whole = 1; whole >= 0; whole--)
		ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
			if (row->role == ROLE_BROKEN && whole == (row->dir->startup_error != STARTUP_CORRUPT))
				add_commands(planner, row);
}
