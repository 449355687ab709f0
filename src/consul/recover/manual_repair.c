/*
 * Commands with which the user repairs servers that do not start with their data. Nothing can be executed in a
 * container that does not run, so that a separate pod mounts the claim. See src/consul/recover/planner.h.
 */
#include <string.h>

#include "consul/health/diagnosis.h"
#include "consul/model/data_too_new.h"
#include "consul/model/data_volume.h"
#include "consul/model/user.h"
#include "kube/objects/sidecar.h"
#include "planner.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

#define CONTAINER "repair"

/* The server to repair. Owns its strings. */
struct patient {
	const struct recovery_server *row;
	const char *container; /* NULL: not known */
	const char *image;
	char *claim;
	char *data_dir;
	char *helper; /* the pod */
	struct where where;
	char *pod; /* quoted for a shell, like all below */
	char *claim_word;
	char *helper_word;
};

static void patient_release(struct patient *patient)
{
	free(patient->claim);
	free(patient->data_dir);
	free(patient->helper);
	free(patient->pod);
	free(patient->claim_word);
	free(patient->helper_word);
}

/* False: it is not known which claim has its data. */
static bool patient_begin(const struct recovering *recovering, const struct recovery_server *row,
                          struct patient *patient)
{
	const struct snapshot *snapshot = recovering->snapshot;
	const struct strv *templates = &snapshot->set.claim_templates;
	const struct kube_container *container = row->server->container;

	*patient = (struct patient){ .row = row, .where = snapshot_where(snapshot), .pod = shell_word(row->name) };
	if (templates->count != 1 || !container || !container->image)
		return false;
	patient->image = container->image;
	patient->claim = xasprintf("%s-%s", templates->items[0], row->name);
	patient->data_dir = row->remains->data_dir ? xstrdup(row->remains->data_dir) : remains_data_dir(row->server);
	patient->helper = xasprintf("%s-repair", row->name);
	patient->claim_word = shell_word(patient->claim);
	patient->helper_word = shell_word(patient->helper);
	return true;
}

/* Builders are laid out as the YAML they become. */
/* clang-format off */

/*
 * It passes the restricted level of pod security, has the account and the user of the server, and runs on the node where the
 * claim is mounted.
 */
static cJSON *helper_pod(const struct patient *patient)
{
	const struct kube_pod *pod = &patient->row->server->pod;

	return json_object(
		"apiVersion", json_string("v1"),
		"kind", json_string("Pod"),
		"metadata", kube_without_sidecars(json_object("name", json_string(patient->helper), NULL)),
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
				"image", json_string(patient->image),
				"command", json_array(json_string("/bin/sh"), json_string("-c"), json_string("sleep 3600")),
				"securityContext", json_object(
					"allowPrivilegeEscalation", json_bool(false),
					"capabilities", json_object("drop", json_array(json_string("ALL")), NULL),
					NULL),
				"volumeMounts", json_array(json_object(
					"name", json_string("data"),
					"mountPath", json_string(patient->data_dir),
					NULL)),
				NULL)),
			"volumes", json_array(json_object(
				"name", json_string("data"),
				"persistentVolumeClaim", json_object("claimName", json_string(patient->claim), NULL),
				NULL)),
			NULL),
		NULL);
}

/* clang-format on */

/*
 * Creates the pod, waits for it, and runs steps. All of it is one shell command: after a failure the shell must not
 * continue and delete something. guard: a condition, "TEST &&\n", or "".
 */
static void add_block(struct strv *commands, const struct patient *patient, const char *guard, const char *steps)
{
	cJSON *pod = helper_pod(patient);
	_cleanup_free_ char *manifest = yaml_text(pod);

	cJSON_Delete(pod);
	strv_take(commands, where_text(patient->where,
	                               "%skubectl apply {namespace} -f - <<'END' &&\n%sEND\nkubectl wait pod/%s "
	                               "{namespace} --for=condition=Ready --timeout=2m &&\n%s",
	                               guard, manifest, patient->helper_word, steps));
}

/*
 * Removes one file, wherever the data directory is on the volume. The server's pod stays: a new pod has another
 * address, and a leader removes such a voter before it adds it again, which costs the quorum while another voter is
 * dead (tried on 1.8.7).
 */
static void remove_file(struct strv *commands, const struct patient *patient, const char *why, const char *file)
{
	_cleanup_free_ char *directory = shell_word(patient->data_dir);
	_cleanup_free_ char *script = xasprintf("rm -f %s/%s %s/*/%s", directory, file, directory, file);
	_cleanup_free_ char *script_word = shell_word(script);
	_cleanup_free_ char *steps = where_text(patient->where,
	                                        "kubectl exec %s {namespace} -c " CONTAINER
	                                        " -- sh -c %s &&\nkubectl delete pod %s {namespace} --now",
	                                        patient->helper_word, script_word, patient->helper_word);

	strv_addf(commands, "# %s %s%s", patient->row->name, why,
	          patient->row->server->pod.user ? "" : ". If Consul runs as another user, change runAsUser below");
	add_block(commands, patient, "", steps);
	strv_addf(commands, "# Kubernetes restarts %s within 5 minutes", patient->row->name);
}

/*
 * Saves the unreadable data on the workstation; the server then joins the others without data. The archive gets its
 * name, and the claim is deleted, only if tar can read all of the archive and raft's files are in it.
 */
static void start_empty(struct strv *commands, const struct patient *patient)
{
	_cleanup_free_ char *directory = shell_word(patient->data_dir);
	_cleanup_free_ char *file = xasprintf("%s-data.tar", patient->row->name), *word = shell_word(file);
	/* An earlier copy may be the only one. */
	_cleanup_free_ char *guard = xasprintf("test ! -e %s &&\n", word);
	_cleanup_free_ char *steps =
	    where_text(patient->where,
	               "kubectl exec %s {namespace} -c " CONTAINER " -- tar cf - -C %s . > %s.part &&\n"
	               "tar tf %s.part > /dev/null &&\n"
	               "tar tf %s.part | grep '/raft/.' &&\n"
	               "mv %s.part %s &&\n"
	               "kubectl delete pod %s {namespace} --now &&\n"
	               "kubectl delete pvc %s {namespace} --wait=false &&\n"
	               "kubectl delete pod %s {namespace}",
	               patient->helper_word, directory, word, word, word, word, word, patient->helper_word,
	               patient->claim_word, patient->pod);

	strv_addf(commands,
	          "# %s: save a copy of its data, and restart it without data; it joins when the others have a leader",
	          patient->row->name);
	add_block(commands, patient, guard, steps);
}

/* One command repairs all servers with this trouble. */
static void go_back(struct recovering *recovering, const struct recovery_server *row)
{
	struct strv *commands = &recovering->recovery->commands;
	_cleanup_free_ char *command = newer_command(recovering->snapshot, row->server);

	strv_addf(commands, "# %s needs the newer image that wrote its data; do not delete the data", row->name);
	if (!strv_contains(commands, command))
		strv_add(commands, command);
}

static void add_commands(struct recovering *recovering, const struct recovery_server *row)
{
	struct strv *commands = &recovering->recovery->commands;
	struct patient patient;

	if (newer_is(row->remains->trouble)) {
		go_back(recovering, row);
		return;
	}
	if (patient_begin(recovering, row, &patient)) {
		if (row->remains->trouble == REMAINS_TOO_OLD)
			remove_file(commands, &patient, "was away for too long: remove the file that says so",
			            "server_metadata.json");
		else if (row->remains->trouble == REMAINS_BAD_PEERS)
			remove_file(commands, &patient, "starts without this file", "raft/peers.json");
		else
			start_empty(commands, &patient);
	} else {
		strv_take(commands,
		          where_text(patient.where,
		                     "# %s: find the volume with its data: kubectl describe pod %s {namespace}",
		                     row->name, patient.pod));
	}
	patient_release(&patient);
}

/* `replace` needs all other servers as live voters. False: the user has to do it by hand. */
static bool add_replace(struct recovering *recovering)
{
	const struct recovery *recovery = recovering->recovery;
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *words = NULL;
	int64_t size = snapshot_size(recovering->snapshot);

	for (size_t i = 0; i < recovery->count; i++) {
		const struct recovery_server *row = &recovery->servers[i];

		if (row->fate == FATE_BROKEN && row->remains->trouble == REMAINS_CORRUPT && row->server->ordinal >= 0 &&
		    data_home_claim(recovering->snapshot, row->server))
			strv_add(&pods, row->name);
	}
	if (pods.count == 0 || size < 3 || recovering->led_voters + (int64_t)pods.count < size)
		return false;
	words = shell_words(&pods);
	strv_add(&recovering->recovery->commands, "# a new volume, and the data from the leader");
	strv_take(&recovering->recovery->commands,
	          where_text(snapshot_where(recovering->snapshot), "kubectl consul replace%s {set}", words));
	return true;
}

/* First the servers with intact data: they may be enough for a quorum. */
void recovery_add_commands(struct recovering *recovering)
{
	struct recovery *recovery = recovering->recovery;

	if (recovering->led_voters > 0 && add_replace(recovering))
		return;
	for (int whole = 1; whole >= 0; whole--)
		for (size_t i = 0; i < recovery->count; i++)
			if (recovery->servers[i].fate == FATE_BROKEN &&
			    whole == (recovery->servers[i].remains->trouble != REMAINS_CORRUPT))
				add_commands(recovering, &recovery->servers[i]);
}
