/* What health says of the StatefulSet's updateStrategy, and of containers beside Consul's. */
#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "util/mem.h"

Test(assess_update, strategies)
{
	static const struct {
		const char *strategy, *max_unavailable;
		int64_t partition;
		const char *expected;
	} rows[] = {
		{ "RollingUpdate", NULL, 0, "HEALTHY" },
		{ "RollingUpdate", "1", 0, "HEALTHY" },
		{ "RollingUpdate", "2", 0, "HEALTHY updates-at-once" },
		{ "RollingUpdate", "50%", 0, "HEALTHY" },
		{ "RollingUpdate", "100%", 0, "HEALTHY updates-at-once" },
		{ "Recreate", NULL, 0, "HEALTHY updates-at-once" },
		{ "OnDelete", "2", 2, "HEALTHY" },
		{ "RollingUpdate", "1", 2, "HEALTHY updates-held-back" },
		{ "RollingUpdate", "3", 1, "HEALTHY updates-at-once updates-held-back" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster_state snapshot;

		sample_init(&snapshot, 3);
		replace_string(&snapshot.set.update_strategy, xstrdup(rows[i].strategy));
		replace_string(&snapshot.set.max_unavailable, xstrdup_null(rows[i].max_unavailable));
		snapshot.set.partition = rows[i].partition;
		sample_expect(&snapshot, rows[i].expected);
	}
}

static void expect_words(struct cluster_state *snapshot, const char *name, const char *message, const char *command)
{
	sample_check_finding(snapshot, name, message, NULL, command);
}

Test(assess_update, says_what_to_do)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	replace_string(&snapshot.set.update_strategy, xstrdup("RollingUpdate"));
	replace_string(&snapshot.set.max_unavailable, xstrdup("2"));
	expect_words(&snapshot, "updates-at-once",
	             "an update of the StatefulSet stops 2 of 3 servers at the same time: maxUnavailable 2",
	             "kubectl patch statefulset consul -n ns --type=merge -p "
	             "'{\"spec\":{\"updateStrategy\":{\"rollingUpdate\":{\"maxUnavailable\":1}}}}'");
	replace_string(&snapshot.set.managed_by, xstrdup("kubectl-consul"));
	snapshot.set.partition = 2;
	expect_words(&snapshot, "updates-held-back",
	             "future updates of the StatefulSet will not be rolled out to consul-0 and consul-1",
	             "kubectl consul deploy -n ns");
	replace_string(&snapshot.set.update_strategy, xstrdup("Recreate"));
	expect_words(&snapshot, "updates-at-once",
	             "an update of the StatefulSet stops 3 of 3 servers at the same time: updateStrategy Recreate",
	             "kubectl consul deploy -n ns");
	cluster_state_release(&snapshot);
}

/* A native sidecar: an init container that runs beside the others, and counts for the pod's Ready. */
Test(assess_update, a_sidecar_that_is_not_ready)
{
	struct cluster_state snapshot;
	struct kube_pod *pod;

	sample_init(&snapshot, 3);
	pod = &snapshot.servers[1].pod;
	pod->init_containers = xcalloc(1, sizeof(*pod->init_containers));
	pod->init_count = 1;
	pod->init_containers[0] =
	    (struct kube_container){ .name = xstrdup("shipper"), .always = true, .started = true };
	pod->ready = false;
	sample_check_finding(&snapshot, "pod-not-ready", NULL,
	                     "another of its containers is not ready: shipper (a sidecar)", NULL);

	/* It keeps Consul from starting. */
	sample_stop(&snapshot, 1, "PodInitializing");
	pod->init_containers[0].started = false;
	pod->init_containers[0].waiting_reason = xstrdup("CrashLoopBackOff");
	sample_check_finding(&snapshot, "pod-not-starting", "pod consul-1 cannot run yet: shipper: CrashLoopBackOff",
	                     "Consul starts when the sidecar shipper has started up", NULL);
	cluster_state_release(&snapshot);
}
