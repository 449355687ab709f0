/* consul/observe: several clusters at the same time. */
#include "consul/observe/observe.h"

#include <criterion/criterion.h>
#include <unistd.h>

#include "support/cluster.h"
#include "support/patience.h"
#include "unit/consul/reality.h"
#include "util/clock.h"
#include "util/mem.h"

#define CLUSTERS 3
#define LOOK_MS  20

/* Interrupts the loop when a server of each cluster was asked. */
struct watching {
	struct apiserver *server;
	struct loop_timer *timer;
	int interrupt;
};

static void look(void *context)
{
	struct watching *watching = context;

	if (apiserver_count(watching->server, "GET", "*/portforward") < CLUSTERS)
		loop_timer_set(watching->timer, clock_monotonic_ms() + LOOK_MS);
	else
		cr_assert_eq(write(watching->interrupt, "x", 1), 1);
}

/* One after the other, the second would be asked only when the first has used up the time. */
Test(observe, a_silent_cluster_does_not_hold_up_the_others)
{
	static const struct cluster_server servers[] = { { .agent = AGENT_HANGS } };
	struct cluster *cluster = cluster_start(&(struct cluster_options){ .servers = servers, .count = 1 });
	struct reality reality = { 0 };
	struct watching watching = { .server = cluster_api(cluster) };
	struct observed clusters[CLUSTERS];
	struct cluster_state snapshots[CLUSTERS];
	int ends[2];

	reality_connect_to(&reality, apiserver_url(cluster_api(cluster)));
	cr_assert_eq(pipe(ends), 0);
	watching.interrupt = ends[1];
	watching.timer = loop_timer_new(reality.loop, look, &watching);
	loop_timer_set(watching.timer, clock_monotonic_ms());
	loop_set_interrupt(reality.loop, ends[0]);
	for (size_t i = 0; i < CLUSTERS; i++) {
		snapshots[i] = (struct cluster_state)CLUSTER_STATE_INIT;
		clusters[i] = (struct observed){
			.options = { .namespace_name = "consul",
			             .deadline_ms = clock_monotonic_ms() + PATIENCE_LONG_MS },
			.state = &snapshots[i],
		};
	}
	observe_all(reality.client, clusters, CLUSTERS);
	for (size_t i = 0; i < CLUSTERS; i++) {
		cr_expect_eq(clusters[i].err.kind, ERR_INTERRUPTED, "%zu: %s", i, clusters[i].err.message);
		err_release(&clusters[i].err);
		store_free(clusters[i].store);
		cluster_state_release(&snapshots[i]);
	}
	loop_set_interrupt(reality.loop, -1);
	loop_timer_free(watching.timer);
	kube_client_free(reality.client);
	loop_free(reality.loop);
	kube_config_release(&reality.config);
	cluster_stop(cluster);
}

Test(observe, each_cluster_has_its_own_result)
{
	struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	struct reality reality = { 0 };
	const char *const names[] = { "consul", "nosuch", "consul" };
	struct observed clusters[CLUSTERS];
	struct cluster_state snapshots[CLUSTERS];

	reality_connect_to(&reality, apiserver_url(cluster_api(cluster)));
	for (size_t i = 0; i < CLUSTERS; i++) {
		snapshots[i] = (struct cluster_state)CLUSTER_STATE_INIT;
		clusters[i] = (struct observed){
			.options = { .namespace_name = "consul",
			             .name = names[i],
			             .deadline_ms = clock_monotonic_ms() + PATIENCE_LONG_MS },
			.state = &snapshots[i],
		};
	}
	observe_all(reality.client, clusters, CLUSTERS);
	for (size_t i = 0; i < CLUSTERS; i++) {
		bool is_there = i != 1;

		cr_expect_eq(clusters[i].err.kind, is_there ? ERR_NONE : ERR_NOT_FOUND, "%zu: %s", i,
		             clusters[i].err.message);
		cr_expect_eq(snapshots[i].server_count, is_there ? 3 : 0);
		for (size_t k = 0; k < snapshots[i].server_count; k++)
			cr_expect(snapshots[i].servers[k].view.self_known);
		err_release(&clusters[i].err);
		store_free(clusters[i].store);
		cluster_state_release(&snapshots[i]);
	}
	kube_client_free(reality.client);
	loop_free(reality.loop);
	kube_config_release(&reality.config);
	cluster_stop(cluster);
}
