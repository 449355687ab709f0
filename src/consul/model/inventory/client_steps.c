#include "consul/model/inventory/client_steps.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/inventory/restarts.h"
#include "consul/model/labels.h"
#include "util/format.h"
#include "util/json.h"

static const char *title_of(enum client_kind kind, const struct client_requirements *required)
{
	static const char *const titles[CLIENT_KINDS] = {
		[CLIENT_AGENTS] = "update the client agents, which restarts them",
		[CLIENT_SECRET] = "update the Secrets of applications",
		[CLIENT_APPLICATION] = "restart the applications; a patch below already includes the pod settings that "
		                       "`client app` prints",
		[CLIENT_PROMETHEUS] = "update the Secret and the scrape settings of Prometheus",
		[CLIENT_SCHEDULE] = "update the snapshot jobs",
		[CLIENT_MACHINE] = "regenerate each machine's configuration directory, copy the files to the machine, "
		                   "and restart its Consul agent",
		[CLIENT_OTHER] = "check and update these clients yourself",
	};

	if (kind == CLIENT_SECRET && required->has_acls)
		return "update the Secrets of applications; add --read-prefix or --write-prefix for an application "
		       "that uses keys, or --key-prefix for locks";
	return titles[kind];
}

/* Returns a patch that mounts the CA where the Secret's CONSUL_CACERT points to, as a new string for a shell. */
static char *mount_patch(const struct client_secret_use *use)
{
	cJSON *containers = cJSON_CreateArray();
	_cleanup_free_ char *text = NULL;

	/* clang-format off */
	ARRAY_FOR_EACH (name, use->containers.items, use->containers.count)
		cJSON_AddItemToArray(containers, json_object(
			"name", json_string(*name),
			"volumeMounts", json_array(json_object("name", json_string("consul-app-ca"),
							       "mountPath", json_string(CLIENT_CA_DIRECTORY), NULL)),
			NULL));
	text = json_text_take(json_object("spec", json_object("template", json_object("spec", json_object(
		"containers", containers,
		"volumes", json_array(json_object(
			"name", json_string("consul-app-ca"),
			"secret", json_object(
				"secretName", json_string(json_string_at(use->secret, "metadata.name")),
				"optional", json_bool(true),
				"items", json_array(json_object("key", json_string(MANIFEST_KEY_AUTHORITY),
								"path", json_string(MANIFEST_KEY_AUTHORITY), NULL)),
				NULL),
			NULL)),
		NULL), NULL), NULL), NULL));
	/* clang-format on */
	return shell_quote(text);
}

static void add_application(const struct client_mode *client, bool has_tls, struct command_target target,
                            struct restart_step *step)
{
	const struct client_secret_use *use = &client->workload->secret_use;
	const bool changes_volumes = has_tls ? !use->mounts_ca : use->needs_ca;
	_cleanup_free_ char *word = shell_quote(client->workload->name), *patch = mount_patch(use);

	if (!inventory_can_restart(client->workload) || use->containers.count == 0 || (changes_volumes && !has_tls)) {
		strv_addf(&step->notes, "restart %s with the pod settings that `client app` prints", client->name);
		return;
	}
	if (changes_volumes)
		strv_take(&step->commands, printed_text(target, "kubectl patch %s {namespace} -p %s", word, patch));
	else
		strv_take(&step->commands, printed_text(target, "kubectl rollout restart %s {namespace}", word));
	strv_take(&step->commands, printed_text(target, "kubectl rollout status %s {namespace}", word));
}

static void add_client(const struct client_mode *client, bool has_tls, struct command_target target,
                       struct restart_step *step)
{
	_cleanup_free_ char *word = NULL;

	if (client->command)
		strv_add(&step->commands, client->command);
	if (client->note) /* It follows its own command, because a step can have several. */
		strv_add(&step->commands, client->note);
	if (has_tls && (client->kind == CLIENT_AGENTS || client->kind == CLIENT_MACHINE))
		strv_add_once(&step->notes, "if you keep the CA's key yourself, add --tls-ca-cert and --tls-ca-key");
	if (client->kind == CLIENT_SECRET && !client->uses_agent && fact_is_unknown(client->uses_tls)) {
		strv_addf(&step->notes, "the edited address in %s is kept, so check it yourself", client->name);
	} else if (client->kind == CLIENT_PROMETHEUS && client->workload) {
		strv_addf(&step->notes, "check that %s mounts all keys of the Secret", client->name);
	} else if (client->kind == CLIENT_OTHER) {
		strv_add(&step->notes, client->name);
	} else if (client->kind == CLIENT_APPLICATION) {
		target.namespace_name = client->workload->namespace_name;
		add_application(client, has_tls, target, step);
	} else if (client->kind == CLIENT_AGENTS && client->workload->is_on_delete) {
		strv_take(&step->commands, printed_command(target, "restart --agents"));
	} else if (client->kind == CLIENT_AGENTS) {
		word = shell_quote(client->workload->name);
		strv_take(&step->commands, printed_text(target, "kubectl rollout status %s {namespace}", word));
	}
}

void client_steps_lines(const struct client_modes *clients, const struct client_requirements *required, bool has_tls,
                        struct command_target target, struct strv *lines)
{
	_cleanup_restart_steps_ struct restart_steps steps = { 0 };

	for (enum client_kind kind = 0; kind < CLIENT_KINDS; kind++)
		ARRAY_FOR_EACH (client, clients->items, clients->count)
			if (client->kind == kind && !client_mode_meets(client, required))
				add_client(client, has_tls, target,
				           restart_steps_titled(&steps, title_of(kind, required)));
	restart_steps_lines(&steps, lines);
}
