#include "consul/observe/diagnostics/not_ready_reason.h"

#include "consul/observe/events.h"
#include "util/json.h"
#include "util/mem.h"

int not_ready_read_events(struct kube_client *client, const struct cluster_state *state, int64_t deadline_ms,
                          cJSON **ret_events, struct err *err)
{
	_cleanup_store_ struct store *store = store_new(client, deadline_ms);
	struct store_entry *warnings = events_request(store, state->namespace_name, EVENTS_WARNINGS);

	if (store_wait(store, err) < 0)
		return -1;
	*ret_events = store_detach(warnings);
	return 0;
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
