/* What `health --from` reads from pods: a log of the application, an agent's log stream, and a list of connections. */
#include <stdint.h>
#include <stdlib.h>

#include "consul/model/app/traffic.h"
#include "consul/model/logs/app_log.h"
#include "consul/observe/diagnostics/connections.h"
#include "util/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = xstrndup((const char *)data, size);
	_cleanup_json_ cJSON *pod = json_object("status", json_object("podIP", json_string("10.0.0.1"), NULL), NULL);
	_cleanup_(app_watch_release) struct app_watch watch = { 0 };
	_cleanup_(app_log_release) struct app_log log = { 0 };
	_cleanup_(redactor_release) struct redactor redactor = { 0 };
	_cleanup_strv_ struct strv clients = STRV_INIT;

	ARRAY_PUSH(watch.pods, watch.count)->pod = pod;
	connections_add_clients(text, 0, &clients);
	for (const char *at = text; *at;) {
		_cleanup_free_ char *line = str_next_line(&at), *stamped = xasprintf("2026-01-01T00:00:00Z %s", line);

		app_watch_take_line(&watch, "agent", watch.pods, line);
		app_log_add(&log, &(struct app_log_source){ .logger = "app" }, &redactor, stamped);
		app_log_add(&log, &(struct app_log_source){ .logger = "agent", .sender = "10.0.0.1" }, &redactor,
		            stamped);
	}
	/* A repeated read never blocks, and cannot leave its endpoint. */
	ARRAY_FOR_EACH (path, watch.pods->lists.items, watch.pods->lists.count)
		if (strstr(strchr(*path, '?'), "&index=") || strstr(*path, "/..") || str_has_control(*path))
			abort();
	return 0;
}
