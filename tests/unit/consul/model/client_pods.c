/* consul/model/inventory/client_pods.h */
#include <criterion/criterion.h>

#include "consul/model/inventory/client_pods.h"
#include "util/json.h"

Test(client_pods, a_client_agent_is_known_by_whole_words)
{
	static const struct {
		const char *script;
		bool is_client;
	} rows[] = {
		{ "exec /bin/consul agent -retry-join=${NAME}-server.ns.svc -datacenter=${ENV}-dev", true },
		{ "consul agent -server=false", true },
		{ "consul agent -server", false },
		{ "consul agent -server=true -ui", false },
		{ "consul agent -dev", false },
		{ "consul snapshot agent", false },
		{ "wget http://consul:8500/v1/agent/self", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *text =
		    xasprintf("{\"spec\":{\"containers\":[{\"image\":\"consul\",\"command\":[\"sh\",\"-c\",\"%s\"]}]}}",
		              rows[i].script);
		_cleanup_json_ cJSON *pod = cJSON_Parse(text);

		cr_expect_eq(pod_runs_client_agent(pod), rows[i].is_client, "%s", rows[i].script);
	}
}
