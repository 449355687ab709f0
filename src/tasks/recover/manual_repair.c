/*
 * This file builds the commands with which the user repairs servers that fail to start with their data. Exec is not
 * possible in a container that is not running, so the commands mount the PVC in a separate pod.
 */

#include "consul/health/remedies/remedy.h"
#include "consul/model/logs/data_too_new.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/owners/injector.h"
#include "consul/model/user.h"
#include "consul/plan/request.h"
#include "kube/objects/sidecar.h"
#include "planner.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

#define CONTAINER "repair"

/* Describes the server to repair. The struct owns its strings. */
struct repair_target {
	const struct recovery_server *row;
	const char *image;
	char *claim;
	char *data_dir;
	char *helper; /* The name of the repair pod. */
	bool has_injector_label;
	struct command_target target;
	char *pod; /* This field and the following ones are quoted for a shell. */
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

/* Fills target. Returns false if it is unknown which PVC holds the server's data. */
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

/* The following code is indented like the YAML that it produces. */
/* clang-format off */

/*
 * Returns the repair pod. The pod meets the "restricted" Pod Security Standard, uses the server's ServiceAccount and
 * user, and runs on the node where the PVC is mounted.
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
 * Adds a command that creates the repair pod, waits for it, and runs steps. Everything is a single shell command,
 * because the shell must not continue and delete something after a failure. guard is either a precondition in the form
 * "TEST &&\n", or "".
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
 * Adds the commands that delete one file from the server's volume. They look for the file in data_dir and in its direct
 * subdirectories.
 *
 * The commands do not delete the server's pod, because a new pod would have a different address. When a voter's address
 * changes, the leader removes the voter and then adds it again. If another voter is down at that time, the cluster
 * loses quorum (tested with Consul 1.8.7).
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
 * Adds commands that copy the server's unreadable data to an archive on the user's machine. The commands then restart
 * the server without data, so that it joins the other servers.
 *
 * Before the commands rename the archive to its final name and delete the PVC, they check that tar can read the whole
 * archive and that it contains Raft's files.
 */
static void start_empty(struct strv *commands, const struct repair_target *target)
{
	_cleanup_free_ char *directory = shell_quote(target->data_dir);
	_cleanup_free_ char *file = xasprintf("%s-data.tar", target->row->name), *word = shell_quote(file);
	/* Do not overwrite an earlier archive, which may be the only copy of the data. */
	_cleanup_free_ char *guard = xasprintf("test ! -e %s &&\n", word);
	_cleanup_free_ char *steps =
	    printed_text(target->target,
	                 "kubectl exec %s {namespace} -c " CONTAINER " -- tar cf - -C %s . > %s.part &&\n"
	                 "tar tf %s.part > /dev/null &&\n"
	                 "tar tf %s.part | grep '/raft/.' &&\n"
	                 "mv %s.part %s &&\n"
	                 "kubectl delete pod %s {namespace} --now &&\n"
	                 "kubectl delete pvc %s {namespace} --wait=false &&\n"
	                 "kubectl delete pod %s {namespace} --wait=false",
	                 target->helper_word, directory, word, word, word, word, word, target->helper_word,
	                 target->claim_word, target->pod);

	strv_addf(commands,
	          "# %s: save a copy of this server's data, and restart the server without data; it rejoins when the "
	          "other servers have a leader",
	          target->row->name);
	add_block(commands, target, guard, steps);
}

/*
 * Adds the command that switches back to the newer Consul image that wrote the server's data. The command is added only
 * once, because it repairs all servers with this problem.
 */
static void go_back(struct recovery_planner *planner, const struct recovery_server *row)
{
	struct strv *commands = &planner->recovery->commands;
	_cleanup_free_ char *command = data_too_new_command(planner->state, row->server);

	strv_addf(commands, "# %s needs the newer image that wrote its data; do not delete the data", row->name);
	strv_add_once(commands, command);
}

static void add_commands(struct recovery_planner *planner, struct recovery_server *row)
{
	struct strv *commands = &planner->recovery->commands;
	_cleanup_(repair_target_release) struct repair_target target = { 0 };
	const bool has_target = repair_target_begin(planner, row, &target);
	const bool would_split = row->dir->startup_error == STARTUP_CORRUPT && remedy_starts_alone(planner->state) &&
	                         cluster_state_size(planner->state) > 1;

	row->has_repair = has_target && !would_split;
	if (data_too_new(row->dir->startup_error))
		go_back(planner, row);
	else if (!has_target)
		strv_take(commands,
		          printed_text(target.target,
		                       "# %s: find the volume with its data: kubectl describe pod %s {namespace}",
		                       row->name, target.pod));
	else if (row->dir->startup_error == STARTUP_TOO_OLD)
		remove_file(commands, &target,
		            "was offline for too long, so Consul refuses to start: delete the file that records when "
		            "the server was last active",
		            "server_metadata.json");
	else if (row->dir->startup_error == STARTUP_BAD_PEERS)
		remove_file(commands, &target, "can start after the commands below delete its unusable raft/peers.json",
		            "raft/peers.json");
	else if (row->dir->startup_error == STARTUP_BAD_METADATA)
		remove_file(commands, &target,
		            "can start after the commands below delete its unreadable server_metadata.json",
		            "server_metadata.json");
	else if (row->dir->startup_error == STARTUP_BAD_NODE_ID)
		remove_file(
		    commands, &target,
		    "can start with a new node ID after the commands below delete its invalid node-id file; then "
		    "run health again",
		    "node-id");
	else if (would_split)
		strv_addf(commands,
		          "# %s must start without data, but would then start a separate cluster; first raise "
		          "bootstrap_expect: kubectl consul explain bootstrap-mode",
		          row->name);
	else
		start_empty(commands, &target);
}

/* Adds a `replace` command for the corrupt servers. Returns false if there are none, or if `replace` would refuse. */
static bool add_replace(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;
	struct advice advice = { .kind = ADVICE_REPLACE };
	_cleanup_err_ struct err refusal = ERR_INIT;

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (row->role == ROLE_BROKEN && row->dir->startup_error == STARTUP_CORRUPT &&
		    row->server->ordinal >= 0 && data_volume_claim(planner->state, row->server))
			strv_add(&advice.servers, row->name);
	if (advice.servers.count == 0 || request_check_goal(planner->state, &advice, &refusal) < 0) {
		strv_release(&advice.servers);
		return false;
	}
	strv_add(&recovery->commands, "# create a new volume, and copy the data from the leader");
	strv_take(&recovery->commands, remedy_request_text(cluster_state_target(planner->state), &advice));
	recovery->replaced = advice.servers;
	return true;
}

/* The commands for servers with intact data come first, because those servers may be enough for a quorum. */
void recovery_add_commands(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;

	if (add_replace(planner))
		return;
	for (int whole = 1; whole >= 0; whole--)
		ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
			if (row->role == ROLE_BROKEN && whole == (row->dir->startup_error != STARTUP_CORRUPT))
				add_commands(planner, row);
}
