/* ACLs are turned on, or their default policy changes, while servers run: see run.h. */
#include "cmd/common/live_progress.h"
#include "consul/model/parse.h"
#include "consul/security/acl.h"
#include "run.h"
#include "util/clock.h"
#include "util/mem.h"

/* The first Consul whose servers with and without ACLs work together well enough: 1.M (tried on 1.14.11). */
enum { FIRST_MINOR = 14 };

/* One attempt to create the tokens, and all of them: the servers may have no leader for a moment. */
#define SETUP_TIMEOUT_MS  ((int64_t)30 * 1000)
#define SETUP_PATIENCE_MS ((int64_t)60 * 1000)
#define SETUP_INTERVAL_MS ((int64_t)1000)

/* ------------------------------------------------------------------------------------------ the steps */

static void tell_steps(const struct deploying *deploying, const struct deploy_plan *plan)
{
	const struct cmd_context *context = deploying->context;
	_cleanup_free_ char *last = where_command(handle_where(deploy_handle(deploying, plan->sets.items[0])),
	                                          "deploy --acl-default-policy deny");

	if (plan->acls_after == MANIFEST_ACLS_DENY) {
		cmd_tell(context, "After this change Consul refuses requests without a token. All servers restart, one "
		                  "at a time. To go back: deploy --acl-default-policy allow");
		return;
	}
	if (plan->acls_before != MANIFEST_ACLS_OFF)
		return;
	cmd_tell(context, "ACLs are turned on in three steps, without an outage. To continue after an interruption, "
	                  "run the same command again.");
	cmd_tell(context, "1. All servers restart, one at a time. They check tokens, and allow requests without one.");
	cmd_tell(context, "2. The tokens of the servers and the management token are created.");
	if (plan->unfinished)
		cmd_tell(context, "3. All servers restart again, and refuse requests without a token.");
	else
		cmd_tell(context, "3. Later, when all clients have tokens, you refuse requests without one: %s", last);
}

/* The oldest version below the first one that can do it; NULL: there is none. Borrowed. */
static const char *too_old(const struct snapshot *snapshot)
{
	const char *oldest = NULL;
	int64_t lowest = FIRST_MINOR;

	for (size_t i = 0; i < snapshot->server_count; i++) {
		const char *version = snapshot->servers[i].view.self.version;
		int64_t minor = version ? value_version_minor(version) : -1;

		if (minor < 0 || minor >= lowest)
			continue;
		lowest = minor;
		oldest = version;
	}
	return oldest;
}

static int refuse_version(const struct deploying *deploying, const char *set_name, const char *version, struct err *err)
{
	_cleanup_free_ char *command = where_command(handle_where(deploy_handle(deploying, set_name)), "upgrade");

	err_set(err, ERR_REFUSED,
	        "statefulset.apps/%s runs Consul %s: ACLs can be turned on in a running cluster from Consul 1.%d on",
	        set_name, version, FIRST_MINOR);
	return err_hint(err, "upgrade Consul first; this shows the way: %s", command);
}

int deploy_begin_acls(struct deploying *deploying, const struct deploy_plan *plan, struct err *err)
{
	const char *set_name = plan->sets.count > 0 ? plan->sets.items[0] : NULL;
	struct snapshot snapshot = SNAPSHOT_INIT;
	const char *version;
	int status;

	if (!plan->exists || plan->going_back_to || plan->acls_before == plan->acls_after || deploying->told_acls)
		return 0;
	deploying->told_acls = true;
	status = deploy_observe(deploying, set_name, &snapshot, err);
	version = status == 0 && plan->acls_before == MANIFEST_ACLS_OFF ? too_old(&snapshot) : NULL;
	if (version)
		status = refuse_version(deploying, set_name, version, err);
	if (status == 0)
		tell_steps(deploying, plan);
	snapshot_release(&snapshot);
	return status;
}

/* ------------------------------------------------------------------------------------------ the tokens */

static int set_up(struct deploying *deploying, const char *set_name, bool *reset, struct term_live *live,
                  struct err *err)
{
	struct snapshot snapshot = SNAPSHOT_INIT;
	int status = deploy_observe(deploying, set_name, &snapshot, err);

	if (status == 0)
		status = acl_setup(deploying->handle->client, &snapshot, &deploying->handle->access, reset, live_tell,
		                   live, clock_monotonic_ms() + SETUP_TIMEOUT_MS, err);
	snapshot_release(&snapshot);
	return status;
}

static bool may_pass(const struct err *failure)
{
	return failure->kind == ERR_UNAVAILABLE || failure->kind == ERR_UNREACHABLE || failure->kind == ERR_TIMEOUT;
}

int deploy_set_up_acls(struct deploying *deploying, const struct deploy_plan *plan, struct err *err)
{
	const struct cmd_context *context = deploying->context;
	int64_t patience_ms = clock_monotonic_ms() + SETUP_PATIENCE_MS;
	struct term_live live;
	bool reset = false;
	int status;

	if (!plan->exists || plan->acls_before != MANIFEST_ACLS_ALLOW || plan->acls_after != MANIFEST_ACLS_DENY)
		return 0;
	live_begin(&live, deploying->handle, context->messages, &context->messages_term);
	while ((status = set_up(deploying, plan->sets.items[0], &reset, &live, err)) < 0 && may_pass(err) &&
	       clock_monotonic_ms() < patience_ms) {
		err_release(err);
		if (handle_sleep(deploying->handle, SETUP_INTERVAL_MS, err) < 0)
			break;
	}
	live_end(&live, deploying->handle);
	return status < 0 ? err_wrap(err, "the servers would refuse requests before their tokens exist") : 0;
}
