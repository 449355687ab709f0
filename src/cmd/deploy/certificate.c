/* The names that a values file adds to the servers' certificate, or takes out of it. */
#include "cmd/common/live_progress.h"
#include "consul/security/rotate_certs.h"
#include "run.h"
#include "util/clock.h"

/* The kubelet may take two minutes to update the files in a pod. */
#define RENEW_TIMEOUT_MS ((int64_t)10 * 60 * 1000)

int deploy_renew_certificate(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	struct progress progress = plain_progress(run->context, run->cluster);
	bool would_write = false;
	const int64_t deadline_ms = clock_monotonic_ms() + global_timeout_ms(run->context->global, RENEW_TIMEOUT_MS);
	const struct renew_request request = { .datacenter = json_string_at(plan->definition, "datacenter"),
		                               .authority = run->request.authority,
		                               .added = &plan->renewal.added,
		                               .dropped = &plan->renewal.dropped };
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (!plan->renewal.is_due)
		return 0;
	progress.would_write = deploy_only_shows(run->options) ? &would_write : NULL;
	if ((deploy_observe(run, run->request.name, &state, err) < 0 ||
	     rotate_certs(run->cluster->client, &state, &run->cluster->access, &request, &progress, deadline_ms, NULL,
	                  err) < 0) &&
	    !would_write)
		return err_wrap(err, "cannot change the names of the certificate");
	err_release(err);
	if (would_write)
		fprintf(run->context->output, "secret/%s-tls gets a new certificate (dry run)\n", run->request.name);
	return 0;
}
