/* ACLs are turned on, or their default policy changes, while servers run. */
#include "cmd/common/live_progress.h"
#include "consul/model/parse.h"
#include "consul/run/poller.h"
#include "consul/security/acl.h"
#include "run.h"
#include "util/clock.h"
#include "util/mem.h"

/* The first Consul whose servers with and without ACLs work together well enough: 1.M (tried on 1.14.11). */
enum { FIRST_MINOR = 14 };

/* One attempt to create the tokens, and all of them: the servers may have no leader for a moment. */
#define SETUP_TIMEOUT_MS  ((int64_t)30 * 1000)
#define SETUP_GRACE_MS    ((int64_t)60 * 1000)
#define SETUP_INTERVAL_MS ((int64_t)1000)

/* ------------------------------------------------------------------------------------------ the steps */

static void notify_steps(const struct deploy_run *run, const struct deploy_plan *plan)
{
	const struct cmd_context *context = run->context;
	_cleanup_free_ char *last = printed_command(cluster_target(deploy_cluster(run, plan->sets.items[0])),
	                                            "deploy --acl-default-policy deny");

	if (plan->acls_after == MANIFEST_ACLS_DENY) {
		cmd_notify(context,
		           "After this change Consul refuses requests without a token. All servers restart, one "
		           "at a time. To go back: deploy --acl-default-policy allow");
		return;
	}
	if (plan->acls_before != MANIFEST_ACLS_OFF)
		return;
	cmd_notify(context, "ACLs are turned on in three steps. To continue after an interruption, "
	                    "run the same command again.");
	cmd_notify(context,
	           "1. All servers restart, one at a time. They check tokens, and allow requests without one.");
	cmd_notify(context, "2. The tokens of the servers and the management token are created.");
	if (plan->unfinished)
		cmd_notify(context, "3. All servers restart again, and refuse requests without a token.");
	else
		cmd_notify(context, "3. Later, when all clients have tokens, you refuse requests without one: %s",
		           last);
}

/* The oldest version below the first one that can do it; NULL: there is none. Borrowed. */
static const char *too_old(const struct cluster_state *state)
{
	const char *oldest = NULL;
	int64_t lowest = FIRST_MINOR;

	for (size_t i = 0; i < state->server_count; i++) {
		const char *version = state->servers[i].view.self.version;
		int64_t minor = version ? parse_version_minor(version) : -1;

		if (minor < 0 || minor >= lowest)
			continue;
		lowest = minor;
		oldest = version;
	}
	return oldest;
}

int deploy_begin_acls(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const char *version;

	if (!plan->exists || plan->going_back_to || plan->acls_before == plan->acls_after ||
	    !deploy_is_news(run, "acls"))
		return 0;
	if (deploy_observe(run, plan->sets.items[0], &state, err) < 0)
		return -1;
	version = plan->acls_before == MANIFEST_ACLS_OFF ? too_old(&state) : NULL;
	if (!version) {
		notify_steps(run, plan);
		return 0;
	}
	err_set(err, ERR_REFUSED,
	        "statefulset.apps/%s runs Consul %s: ACLs can be turned on in a running cluster from Consul 1.%d on",
	        plan->sets.items[0], version, FIRST_MINOR);
	return printed_hint_command(err, cluster_target(run->cluster), "upgrade Consul first; this shows the way",
	                            "upgrade");
}

/* ------------------------------------------------------------------------------------------ the tokens */

static int set_up(struct deploy_run *run, const char *set_name, struct term_live *live, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	struct poller poller = poller_on(cluster, SETUP_INTERVAL_MS, clock_monotonic_ms() + SETUP_GRACE_MS);
	const struct progress progress = live_progress(live, cluster);
	bool reset = false;

	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

		if (deploy_observe(run, set_name, &state, err) == 0 &&
		    acl_setup(cluster->client, &state, &cluster->access, &reset, &progress,
		              clock_monotonic_ms() + SETUP_TIMEOUT_MS, err) == 0)
			return 0;
		if (!poller_retries(&poller, err))
			break;
	}
	return -1;
}

int deploy_set_up_acls(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	const struct cmd_context *context = run->context;
	struct term_live live;
	int status;

	if (!plan->exists || plan->acls_before != MANIFEST_ACLS_ALLOW || plan->acls_after != MANIFEST_ACLS_DENY)
		return 0;
	live_begin(&live, run->cluster, context->messages, &context->messages_term);
	status = set_up(run, plan->sets.items[0], &live, err);
	live_end(&live, run->cluster);
	return status < 0 ? err_wrap(err, "the servers would refuse requests before their tokens exist") : 0;
}
