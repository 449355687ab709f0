#include "tasks/clients/agents_manifest.h"

#include "consul/manifest/clients.h"
#include "consul/manifest/network_policy.h"
#include "consul/model/owners/injector.h"
#include "consul/model/ports.h"
#include "kube/objects/dry_run_pod.h"
#include "kube/objects/sync_marks.h"
#include "kube/objects/template.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

static char *documents(const cJSON *objects)
{
	struct buf out = BUF_TEXT;

	JSON_FOR_EACH (object, objects) {
		_cleanup_json_ cJSON *printed = cJSON_Duplicate(object, true);
		_cleanup_free_ char *text = NULL;

		sync_marks_disable_substitution(printed);
		text = yaml_text(printed);
		buf_addf(&out, "---\n%s", text);
	}
	return buf_detach(&out);
}

/*
 * This limits the length of the API server's reason for rejecting a pod. The reason can be long, because Pod Security
 * lists every rule that the pod violates.
 */
enum { REFUSAL_SHOWN_BYTES = 100 };

static int try_pod(struct kube_batch *batch, const cJSON *daemon_set, struct kube_pod_test *ret_test, struct err *err)
{
	struct kube_dry_run run = { .batch = batch,
		                    .namespace_name = json_string_at(daemon_set, "metadata.namespace") };
	_cleanup_free_ char *name = xasprintf("%s-check", json_string_at(daemon_set, "metadata.name"));

	return kube_dry_run_pod(&run, "DaemonSet",
	                        kube_template_pod(json_at(daemon_set, "spec.template"), daemon_set, name), ret_test,
	                        err);
}

/*
 * Adds volumes to daemon_set in which the agents keep their service registrations across pod restarts. If the agents
 * cannot use these volumes, sets *ret_reason to a new string that explains why. Otherwise, *ret_reason is unchanged.
 */
static int try_to_keep(struct kube_batch *batch, const struct manifest_settings *settings, enum agent_choice keep,
                       cJSON *daemon_set, char **ret_reason, struct err *err)
{
	_cleanup_free_ char *refusal = NULL;
	struct kube_pod_test test;

	if (!clients_keep_registrations(settings, daemon_set)) {
		*ret_reason = xstrdup("the pods do not set runAsUser, so the plugin cannot determine which user must "
		                      "own the hostPath volume that stores service registrations");
		return 0;
	}
	if (try_pod(batch, daemon_set, &test, err) < 0)
		return -1;
	/*
	 * A quota error does not count as a rejection of the hostPath volume, because quotas do not limit such volumes.
	 * The API server checks quotas last, so the pod has passed all other checks.
	 */
	if (test.admission == KUBE_ADMISSION_REFUSED && !strstr(test.reason, "failed quota"))
		refusal = str_visible(test.reason, REFUSAL_SHOWN_BYTES);
	if (refusal)
		*ret_reason = xasprintf(
		    "the namespace rejected a test pod with the hostPath volume that stores service registrations: %s",
		    refusal);
	else if (test.admission == KUBE_ADMISSION_UNKNOWN && keep == AGENT_CHOICE_AUTO)
		*ret_reason = xasprintf("could not check whether the namespace allows a hostPath volume (if it does, "
		                        "add --keep-registrations): %s",
		                        test.reason);
	return 0;
}

/*
 * Decides whether the client agents get the volumes that preserve their service registrations when a pod is replaced.
 * By default, an existing DaemonSet keeps its current volumes. Changing the volumes would replace the pods, which would
 * erase the registrations.
 */
static int choose_volumes(struct kube_batch *batch, const struct manifest_settings *settings, enum agent_choice keep,
                          const struct kube_call *live, cJSON *daemon_set, char **ret_reason, struct err *err)
{
	if (keep == AGENT_CHOICE_NO)
		*ret_reason = xstrdup("--keep-registrations=false was specified");
	else if (keep == AGENT_CHOICE_YES || live->err.kind == ERR_NOT_FOUND ||
	         json_named(json_at(live->json, "spec.template.spec.volumes"), CLIENTS_SERVICES_VOLUME))
		return try_to_keep(batch, settings, err_is_set(&live->err) ? keep : AGENT_CHOICE_YES, daemon_set,
		                   ret_reason, err);
	else
		*ret_reason =
		    xasprintf("%s; if the namespace allows a hostPath volume, add --keep-registrations: the rollout "
		              "that adds the volume still erases the registrations, but later rollouts keep them",
		              err_is_set(&live->err) ? "the DaemonSet cannot be read"
		                                     : "the running agents store registrations only in their pods");
	return 0;
}

/*
 * Decides whether the agents get the label app=consul, which exempts them from the injector's webhook. New agents get
 * the label if the servers have it, and if `deploy` or the Helm chart created the servers. Existing agents keep their
 * current labels, because changing a label would restart them.
 */
static void choose_label(const cJSON *set, const struct kube_call *live, cJSON *daemon_set)
{
	if (live->err.kind == ERR_NOT_FOUND ? injector_shares_label(set)
	                                    : injector_skips(json_at(live->json, "spec.template")))
		injector_add_label(json_member(json_member(json_member(daemon_set, "spec"), "template"), "metadata"));
}

/* ------------------------------------------------------------------------------------------- host port */

/*
 * Tests the pod with and without its host port, and fails with ERR_REFUSED if the namespace rejects the pod because of
 * the port. If both pods are rejected for the same reason, the port is not the cause. The function then succeeds, and
 * the caller reports the rejection.
 */
static int check_host_port(struct kube_batch *batch, const cJSON *without, const cJSON *with,
                           const struct progress *progress, struct err *err)
{
	struct kube_pod_test before, after;

	if (try_pod(batch, without, &before, err) < 0 || try_pod(batch, with, &after, err) < 0)
		return -1;
	if (after.admission == KUBE_ADMISSION_UNKNOWN)
		progress_notify(progress, "Warning: could not check whether the namespace allows host ports: %s",
		                after.reason);
	if (after.admission != KUBE_ADMISSION_REFUSED || str_equal(before.reason, after.reason))
		return 0;
	err_set(err, ERR_REFUSED, "--host-port: namespace \"%s\" refuses a pod with a host port: %s",
	        json_string_at(with, "metadata.namespace"), after.reason);
	return err_hint(err,
	                "The Pod Security levels baseline and restricted forbid host ports. Allow host ports in the "
	                "namespace, or configure the application with the agents' Service: %s.%s.svc:%d",
	                json_string_at(with, "metadata.name"), json_string_at(with, "metadata.namespace"), PORT_HTTP);
}

static int choose_host_port(struct kube_batch *batch, enum agent_choice choice, const struct kube_call *live,
                            cJSON *daemon_set, const struct progress *progress, struct err *err)
{
	const cJSON *live_port = clients_http_port(live->json);
	const int64_t current = json_int_at(live_port, "hostPort", 0);
	_cleanup_json_ cJSON *without = cJSON_Duplicate(daemon_set, true);

	if (choice == AGENT_CHOICE_YES) {
		clients_set_host_port(daemon_set, PORT_HTTP, json_string_at(live_port, "hostIP"));
		return check_host_port(batch, without, daemon_set, progress, err);
	}
	if (current != 0 && choice == AGENT_CHOICE_NO)
		clients_set_host_port(daemon_set, 0, NULL);
	else if (current != 0)
		clients_set_host_port(daemon_set, current, json_string_at(live_port, "hostIP"));
	else if (choice == AGENT_CHOICE_AUTO && err_is_set(&live->err) && live->err.kind != ERR_NOT_FOUND)
		progress_notify(progress, "Warning: this manifest has no host port, because the DaemonSet cannot be "
		                          "read. If the running agents have a host port, add --host-port.");
	return 0;
}

static void tell_host_port(const struct manifest_settings *settings, const cJSON *daemon_set,
                           const struct progress *progress)
{
	const long long port = json_int_at(clients_http_port(daemon_set), "hostPort", 0);

	if (port == 0)
		return;
	progress_notify(progress,
	                "The agents serve Consul's HTTP API on port %lld of each node (HOST_IP:%lld), without TLS. "
	                "Every machine that can reach a node can reach this port, unless a firewall or a NetworkPolicy "
	                "blocks it. To close the port, pass --host-port=false.",
	                port, port);
	if (settings->acls != MANIFEST_ACLS_DENY)
		progress_notify(progress,
		                "Warning: anyone who can reach port %lld of a node can read and write everything in "
		                "Consul, because %s.",
		                port,
		                settings->acls == MANIFEST_ACLS_OFF ? "ACLs are disabled"
		                                                    : "the default ACL policy is \"allow\"");
	if (json_get(settings->values, VALUES_NETWORK_POLICY))
		progress_notify(progress,
		                "The cluster's NetworkPolicies allow connections to this port from the pods that are "
		                "listed in networkPolicy.clients. Add your application to that list.");
}

/* --------------------------------------------------------------------------------------------- rollout */

/*
 * Returns whether live contains everything in printed. An exact comparison would fail, because the API server adds
 * defaults to an object and omits most empty values.
 */
static bool is_part_of(const cJSON *printed, const cJSON *live)
{
	const cJSON *live_item = json_first(live);

	if (!cJSON_IsObject(printed) && !cJSON_IsArray(printed))
		return live ? cJSON_Compare(printed, live, true)
		            : cJSON_IsFalse(printed) || (cJSON_IsNumber(printed) && printed->valueint == 0);
	if (cJSON_IsArray(printed) && cJSON_GetArraySize(printed) != cJSON_GetArraySize(live))
		return false;
	JSON_FOR_EACH (item, printed) {
		if (!is_part_of(item, cJSON_IsObject(printed) ? json_get(live, item->string) : live_item))
			return false;
		live_item = live_item ? live_item->next : NULL;
	}
	return true;
}

/*
 * If the manifest changes the agents' pod template, tells the user how the agents will be restarted.
 *
 * The manifest does not set updateStrategy, so applying it preserves a user's choice of OnDelete. Otherwise the
 * DaemonSet uses the default, RollingUpdate, which is the only strategy that `kubectl rollout` supports.
 */
static void tell_rollout(struct command_target target, const cJSON *live, const cJSON *daemon_set,
                         const struct progress *progress)
{
	const bool is_on_delete = str_equal(json_string_at(live, "spec.updateStrategy.type"), "OnDelete");
	_cleanup_free_ char *command =
	    printed_command(target, is_on_delete ? "restart --agents" : "restart --agents --dry-run");

	if (!live || is_part_of(json_at(daemon_set, "spec.template"), json_at(live, "spec.template")))
		return;
	if (is_on_delete)
		progress_notify(progress, "This manifest has a different pod template than the running agents. Their "
		                          "update strategy is OnDelete, so restart them after you apply it:");
	else
		progress_notify(progress,
		                "Warning: this manifest has a different pod template than the running agents. When you "
		                "apply it, Kubernetes restarts the agents, and the locks held through them are "
		                "released. Kubernetes does not wait for an agent's services to recover before it "
		                "restarts the next agent. To list the affected locks and services:");
	progress_notify(progress, "  %s", command);
}

/* ------------------------------------------------------------------------------------------------ the CA */

/*
 * Lets running agents keep the CA from the servers' TLS Secret, unless the manifest restarts the agents anyway.
 * `former` is the DaemonSet as it is rendered with that Secret.
 */
static void keep_ca_source(const cJSON *live, const cJSON *former, cJSON *daemon_set)
{
	const cJSON *volume = json_named(json_at(former, "spec.template.spec.volumes"), "tls");
	_cleanup_json_ cJSON *template = json_copy_at(daemon_set, "spec.template");
	cJSON *kept = NULL;

	cJSON_ArrayForEach (kept, json_member(json_member(template, "spec"), "volumes"))
		if (str_equal(json_string_at(kept, "name"), "tls"))
			json_set(kept, "projected", json_copy_at(volume, "projected"));
	if (live && is_part_of(template, json_at(live, "spec.template")))
		json_set(json_member(daemon_set, "spec"), "template", TAKE(template));
}

/* With the DNS policy None, which a user may have set, the pod's namespace is not in the search path. */
static cJSON *render(struct manifest_settings settings, const cJSON *set, const cJSON *live, bool uses_secret)
{
	settings.migrations.is_pending[MIGRATION_SHORT_JOIN] =
	    str_equal(json_string_at(live, "spec.template.spec.dnsPolicy"), "None");
	if (uses_secret)
		settings.bundle = NULL;
	return clients_agent(&settings, set);
}

static int choose_objects(struct kube_batch *batch, const struct manifest_settings *settings, const cJSON *set,
                          struct agent_choices choices, const struct kube_call *live, const struct progress *progress,
                          cJSON **ret_objects, struct err *err)
{
	_cleanup_json_ cJSON *plain = NULL, *keeping = NULL, *former = NULL;
	_cleanup_free_ char *reason = NULL, *path = clients_host_path(settings);
	struct kube_pod_test test;
	cJSON *daemon_set;
	int last;

	plain = render(*settings, set, live->json, false);
	former = render(*settings, set, live->json, true);
	last = cJSON_GetArraySize(plain) - 1;
	daemon_set = cJSON_GetArrayItem(plain, last);
	choose_label(set, live, daemon_set);
	if (choose_host_port(batch, choices.host_port, live, daemon_set, progress, err) < 0)
		return -1;
	keeping = cJSON_Duplicate(plain, true);
	if (choose_volumes(batch, settings, choices.keep_registrations, live, cJSON_GetArrayItem(keeping, last),
	                   &reason, err) < 0)
		return -1;
	daemon_set = cJSON_GetArrayItem(reason ? plain : keeping, last);
	keep_ca_source(live->json, cJSON_GetArrayItem(former, last), daemon_set);
	if (try_pod(batch, daemon_set, &test, err) < 0)
		return -1;
	if (test.admission == KUBE_ADMISSION_REFUSED || test.admission == KUBE_ADMISSION_NO_ROOM)
		progress_notify(progress, "Warning: the namespace would reject a new pod from this manifest: %s",
		                test.reason);
	if (reason && choices.keep_registrations == AGENT_CHOICE_YES)
		return err_set(err, ERR_REFUSED, "--keep-registrations: %s", reason);
	if (reason)
		progress_notify(progress,
		                "Warning: a rollout of the agents erases their registered services and checks, and "
		                "ends their sessions: %s",
		                reason);
	else
		progress_notify(progress,
		                "With this manifest, the agents keep registered services and checks in %s on their "
		                "node. A rollout still ends their sessions.",
		                path);
	tell_host_port(settings, daemon_set, progress);
	*ret_objects = reason ? TAKE(plain) : TAKE(keeping);
	return 0;
}

static int read_daemon_set(struct kube_batch *batch, const struct manifest_settings *settings,
                           struct kube_call **ret_live, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s-agent", settings->name);

	*ret_live = kube_batch_get(batch, kube_object_path(KUBE_DAEMONSETS, settings->namespace_name, name));
	if (kube_batch_wait(batch, err) < 0)
		return -1;
	return err_is_transient(&(*ret_live)->err) ? err_move(err, &(*ret_live)->err) : 0;
}

int agents_manifest_objects(struct kube_batch *batch, const struct manifest_settings *settings, const cJSON *set,
                            struct agent_choices choices, const struct progress *progress, cJSON **ret_objects,
                            struct err *err)
{
	struct kube_call *live;

	if (read_daemon_set(batch, settings, &live, err) < 0)
		return -1;
	return choose_objects(batch, settings, set, choices, live, progress, ret_objects, err);
}

int agents_manifest_text(struct kube_batch *batch, const struct manifest_settings *settings, const cJSON *set,
                         struct agent_choices choices, const struct progress *progress, char **ret_text,
                         struct err *err)
{
	_cleanup_json_ cJSON *objects = NULL;
	struct kube_call *live;

	if (read_daemon_set(batch, settings, &live, err) < 0)
		return -1;
	if (choose_objects(batch, settings, set, choices, live, progress, &objects, err) < 0)
		return -1;
	tell_rollout(kube_client_target(batch->client, settings->namespace_name, settings->name), live->json,
	             json_find(objects, "kind", "DaemonSet"), progress);
	*ret_text = documents(objects);
	return 0;
}
