/* consul/model/inventory/client_modes.h and client_steps.h, for an application that uses a Secret of `client app`. */
#include <criterion/criterion.h>

#include "consul/model/inventory/client_steps.h"
#include "consul/model/inventory/collect.h"
#include "consul/model/tls/client_copy.h"
#include "util/json.h"

#define CA_VOLUME(key) "[{\"name\":\"ca\",\"secret\":{\"secretName\":\"s\",\"items\":[{\"key\":\"" key "\"}]}}]"

static const struct client_requirements with_tls = { .tls = TRISTATE_YES }, without_tls = { .tls = TRISTATE_NO };

struct application {
	const char *volumes;
	bool has_ca, uses_agent;
	bool is_older; /* than the contents of its Secret */
};

static char *steps_for(struct application given, const struct client_requirements *required)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(client_modes_release) struct client_modes clients = { 0 };
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_free_ char *secrets = xasprintf(
	    "[{\"metadata\":{\"name\":\"s\",\"namespace\":\"shop\",\"labels\":{\"" CLIENT_LABEL_KIND "\":\"app\"},"
	    "\"annotations\":{\"" CLIENT_ANNOTATION_NAME "\":\"web\",\"%s\":\"agent\"},"
	    "\"managedFields\":[{\"time\":\"2026-01-02T00:00:00Z\",\"fieldsV1\":{\"f:data\":{}}}]},\"data\":{\"%s\":"
	    "\"\"}}]",
	    given.uses_agent ? CLIENT_ANNOTATION_THROUGH : "other", given.has_ca ? "ca.crt" : "other");
	_cleanup_free_ char *text =
	    xasprintf("{\"items\":[{\"metadata\":{\"name\":\"web-0\",\"namespace\":\"shop\",\"uid\":\"u\","
	              "\"ownerReferences\":[{\"kind\":\"StatefulSet\",\"name\":\"web\",\"controller\":true}]},"
	              "\"spec\":{\"containers\":[{\"name\":\"app\",\"envFrom\":[{\"secretRef\":{\"name\":\"s\"}}]}],"
	              "\"volumes\":%s},"
	              "\"status\":{\"containerStatuses\":[{\"name\":\"app\",\"state\":{\"running\":{\"startedAt\":"
	              "\"2026-01-0%dT00:00:00Z\"}}}]}}]}",
	              given.volumes ? given.volumes : "[]", given.is_older ? 1 : 3);
	_cleanup_json_ cJSON *pods = cJSON_Parse(text);
	struct collector collector;

	state.namespace_name = xstrdup("ns");
	state.set.name = xstrdup("consul");
	state.inventory.has_holders = true;
	state.inventory.secrets = cJSON_Parse(secrets);
	collector_init(&collector, &state);
	collect_pods(&collector, pods);
	collector_finish(&collector);
	clients = client_modes_of(&state);
	cr_assert_eq(clients.count, 2);
	client_steps_lines(&clients, required, required->tls == TRISTATE_YES, cluster_state_target(&state), &lines);
	return strv_join(&lines, "\n", "\n");
}

/* If text is NULL, no step is expected. */
static void expect_step(struct application given, const struct client_requirements *required, const char *text)
{
	_cleanup_free_ char *steps = steps_for(given, required);

	cr_expect(text ? strstr(steps, text) != NULL : !*steps, "%s", steps);
}

Test(client_modes, an_application_is_outdated_until_it_has_restarted_with_the_ca)
{
	expect_step((struct application){ 0 }, &with_tls, "client app web --to-namespace shop -n ns");
	expect_step((struct application){ .has_ca = true }, &with_tls, "patch statefulset/web -n shop");
	expect_step((struct application){ CA_VOLUME("token"), .has_ca = true }, &with_tls, "patch statefulset/web");
	expect_step((struct application){ CA_VOLUME("ca.crt"), .has_ca = true, .is_older = true }, &with_tls,
	            "rollout restart statefulset/web -n shop");
	expect_step((struct application){ CA_VOLUME("ca.crt"), .has_ca = true }, &with_tls, NULL);
}

Test(client_modes, an_application_behind_an_agent_needs_only_a_token)
{
	expect_step((struct application){ .uses_agent = true }, &with_tls, NULL);
	expect_step((struct application){ .uses_agent = true },
	            &(struct client_requirements){ .has_acls = true, .denies = true }, "--key-prefix");
}

Test(client_modes, a_pod_that_cannot_start_without_the_ca_gets_no_restart_command)
{
	_cleanup_free_ char *steps =
	    steps_for((struct application){ CA_VOLUME("ca.crt"), .has_ca = true }, &without_tls);

	cr_expect(strstr(steps, "statefulset/web") && !strstr(steps, "rollout"), "%s", steps);
}

Test(client_modes, the_step_for_prometheus_updates_the_scrape_settings_in_their_format)
{
	static const struct {
		const char *format;
		bool applies, replaces_job;
	} rows[] = {
		{ "operator", true, false },
		{ "scrape-config", false, true },
		{ NULL, true, true },
		{ "$(x)", true, true },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		_cleanup_(client_modes_release) struct client_modes clients = { 0 };
		_cleanup_strv_ struct strv lines = STRV_INIT;
		_cleanup_free_ char *steps = NULL;
		cJSON *metadata = json_object("name", json_string("s"), "namespace", json_string("shop"), NULL);

		json_set(metadata, "labels", json_object(CLIENT_LABEL_KIND, json_string("prometheus"), NULL));
		json_set(metadata, "annotations",
		         json_object(CLIENT_ANNOTATION_FORMAT, json_string(row->format), NULL));
		state.namespace_name = xstrdup("ns");
		state.set.name = xstrdup("consul");
		state.inventory.secrets = json_array(json_object("metadata", metadata, NULL));
		clients = client_modes_of(&state);
		client_steps_lines(&clients, &with_tls, true, cluster_state_target(&state), &lines);
		steps = strv_join(&lines, "\n", "\n");
		cr_expect_eq(strstr(steps, "-n ns | kubectl apply -f -") != NULL, row->applies, "%s", steps);
		cr_expect_eq(strstr(steps, "--format scrape-config") && strstr(steps, "prometheus.yml"),
		             row->replaces_job, "%s", steps);
	}
}
