/* See cluster_rollout.h. */
#include "cluster_rollout.h"

#include <string.h>

#include "cluster_state.h"

static const char *newest(const struct cluster_rollout *rollout)
{
	return rollout->versions.count ? rollout->versions.items[rollout->versions.count - 1] : NULL;
}

static void replace_pod(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct cluster_rollout *rollout = context;
	struct cluster_state *state = &rollout->cluster->state;
	int index = cluster_find(state, strrchr(request->path, '/') + 1);
	struct cluster_server *server;

	if (index < 0) {
		answer->status = HTTP_PASS;
		return;
	}
	server = &state->servers[index];
	*server = (struct cluster_server){
		.version = newest(rollout) ? newest(rollout) : server->version,
		.replaced = server->replaced + 1,
		.age_s = -1, /* later than the second in which the run began */
		.leaves_on_term = server->leaves_on_term,
	};
	rollout->deleted++;
	cluster_forget_shared(rollout->cluster);
	answer->body = "{\"kind\":\"Pod\",\"apiVersion\":\"v1\"}";
}

void cluster_rollout_begin(struct cluster_rollout *rollout)
{
	rollout->routes[0] =
	    (struct apiserver_route){ .method = "DELETE", .path = "*/pods/*", .make = replace_pod, .context = rollout };
	apiserver_add(cluster_api(rollout->cluster), rollout->routes, NULL, NULL);
}

void cluster_rollout_end(struct cluster_rollout *rollout)
{
	strv_release(&rollout->versions);
}

void cluster_rollout_template(struct cluster_rollout *rollout, const char *version)
{
	struct cluster_state *state = &rollout->cluster->state;

	if (str_equal(newest(rollout), version))
		return;
	strv_add(&rollout->versions, version);
	for (size_t i = 0; i < state->count; i++)
		state->servers[i].old = !str_equal(cluster_version(&state->servers[i]), version);
	cluster_forget_shared(rollout->cluster);
}
