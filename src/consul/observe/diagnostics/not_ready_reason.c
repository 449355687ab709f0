#include "consul/observe/diagnostics/not_ready_reason.h"

#include "kube/rest/resource.h"
#include "util/json.h"
#include "util/mem.h"

int not_ready_read_events(struct kube_client *client, const struct cluster_state *state, int64_t deadline_ms,
                          cJSON **ret_events, struct err *err)
{
	_cleanup_free_ char *path =
	    kube_list_path(KUBE_EVENTS, state->namespace_name, "fieldSelector=type%3DWarning&limit=500");

	return kube_get_optional(client, path, deadline_ms, ret_events, err);
}

int not_ready_explain_by_events(struct kube_client *client, const struct cluster_state *state,
                                const struct server *server, int64_t deadline_ms, struct not_ready *not_ready,
                                struct err *err)
{
	_cleanup_json_ cJSON *events = NULL;

	if (!not_ready->needs_events)
		return 0;
	if (not_ready_read_events(client, state, deadline_ms, &events, err) < 0)
		return -1;
	not_ready_add_event(events, state, server, not_ready);
	return 0;
}
