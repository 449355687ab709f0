/* This file holds a cluster's Lease, and writes the journal that the Lease carries. */
#include "consul/observe/cluster.h"

#include "util/clock.h"

/* --------------------------------------------------------------------------------------------- locking */

char *cluster_lease_name(const struct consul_cluster *cluster)
{
	return journal_lease_name(cluster_name(cluster));
}

static void read_journal(struct consul_cluster *cluster, const struct kube_lease *lease)
{
	journal_read_lineage(kube_lease_object(lease), &cluster->journal.lineage);
	cluster->journal.is_open = true;
}

static void write_journal(void *context, cJSON *lease)
{
	const struct consul_cluster *cluster = context;

	if (cluster->journal.past)
		journal_write_past(lease, cluster->journal.past);
	if (cluster->journal.surplus)
		journal_write_surplus(lease, cluster->journal.surplus);
	journal_write(lease, &cluster->journal.run, cluster->journal.has_observed ? &cluster->journal.lineage : NULL);
}

/* `writer` is the handle whose run is recorded, or NULL if the Lease is only read. */
static struct kube_lease *lease_new(const struct consul_cluster *cluster, const char *holder,
                                    struct consul_cluster *writer)
{
	_cleanup_free_ char *name = cluster_lease_name(cluster);
	const struct kube_lease_options options = { .namespace_name = cluster->namespace_name,
		                                    .name = name,
		                                    .holder = holder,
		                                    .annotate = write_journal,
		                                    .context = writer };

	return kube_lease_new(cluster->client, &options);
}

int cluster_lock(struct consul_cluster *cluster, const char *holder, int64_t deadline_ms, kube_lease_waiting *waiting,
                 void *context, struct err *err)
{
	/*
	 * The credentials might have expired while the user read the plan. cluster_sleep is called with 0 ms because it
	 * also waits until a new login has finished.
	 */
	if (cluster_sleep(cluster, 0, err) < 0)
		return -1;
	if (cluster->lease)
		return cluster_check_lease(cluster, err);
	/* Another run may have changed the data since this run last held the Lease. */
	cluster->journal.has_observed = false;
	cluster->lease = lease_new(cluster, holder, cluster);
	if (kube_lease_take(cluster->lease, deadline_ms, waiting, context, err) < 0)
		return -1;
	read_journal(cluster, cluster->lease);
	cluster->journal.has_locked = true;
	return 0;
}

int cluster_check_lease(const struct consul_cluster *cluster, struct err *err)
{
	return cluster->lease ? kube_lease_keep(cluster->lease, cluster_deadline(cluster, REQUEST_LEASED), err) : 0;
}

void cluster_unlock(struct consul_cluster *cluster)
{
	struct loop *loop;
	int interrupt_fd;

	if (!cluster->lease)
		return;
	loop = kube_client_loop(cluster->client);
	interrupt_fd = loop_set_interrupt(loop, -1);
	kube_lease_release(cluster->lease, kube_deadline(cluster->client, REQUEST_OPTIONAL, CLOCK_NEVER));
	kube_lease_free(TAKE(cluster->lease));
	cJSON_Delete(TAKE(cluster->journal.past));
	free(TAKE(cluster->journal.surplus));
	loop_set_interrupt(loop, interrupt_fd);
}

int cluster_peek_lease(const struct consul_cluster *cluster, enum request_class request, char **ret_holder,
                       struct err *err)
{
	struct kube_lease *lease = lease_new(cluster, "", NULL);
	const int status = kube_lease_peek(lease, cluster_deadline(cluster, request), ret_holder, err);

	kube_lease_free(lease);
	return status;
}

int cluster_lease_holder(const struct consul_cluster *cluster, char **ret_holder, struct err *err)
{
	_cleanup_err_ struct err problem = ERR_INIT;

	if (cluster_peek_lease(cluster, REQUEST_OPTIONAL, ret_holder, &problem) < 0)
		*ret_holder = NULL;
	return problem.kind == ERR_INTERRUPTED ? err_move(err, &problem) : 0;
}

/* --------------------------------------------------------------------------------------------- journal */

void cluster_open_journal(struct consul_cluster *cluster)
{
	struct kube_lease *lease = lease_new(cluster, "", NULL);
	_cleanup_err_ struct err ignored = ERR_INIT;
	_cleanup_free_ char *holder = NULL;

	if (!cluster->journal.is_open &&
	    kube_lease_peek(lease, cluster_deadline(cluster, REQUEST_OPTIONAL), &holder, &ignored) == 0)
		read_journal(cluster, lease);
	kube_lease_free(lease);
}

int cluster_write_journal(struct consul_cluster *cluster, struct err *err)
{
	if (cluster_check_lease(cluster, err) < 0)
		return -1;
	return kube_lease_annotate(cluster->lease, cluster_deadline(cluster, REQUEST_LEASED), err);
}

int cluster_accept_data(struct consul_cluster *cluster, struct err *err)
{
	if (cluster->journal.lineage.loss.evidence) {
		lineage_accept(&cluster->journal.lineage);
		cluster->journal.has_observed = true;
	}
	cluster->journal.run.accepts_data = true;
	if (cluster_write_journal(cluster, err) < 0)
		return err_wrap(err, "cannot record in the journal that the cluster has the wanted data");
	return 0;
}

static const char *result_of(const struct consul_cluster *cluster, enum err_kind failure)
{
	if (failure == ERR_NONE)
		return cluster->journal.is_paused ? "paused" : "done";
	if (failure == ERR_REFUSED)
		return "refused";
	return failure == ERR_INTERRUPTED ? "interrupted" : "failed";
}

void cluster_close_journal(struct consul_cluster *cluster, enum err_kind failure)
{
	struct loop *loop = kube_client_loop(cluster->client);
	_cleanup_err_ struct err ignored = ERR_INIT;
	struct kube_lease *lease;
	int interrupt_fd;

	cluster_unlock(cluster);
	if (!cluster->journal.is_open || !(cluster->journal.has_locked || cluster->journal.has_observed))
		return;
	replace_string(&cluster->journal.run.result, xstrdup(result_of(cluster, failure)));
	cluster->journal.run.ended_at = clock_wall_s();
	lease = lease_new(cluster, "", cluster);
	interrupt_fd = loop_set_interrupt(loop, -1);
	if (kube_lease_annotate(lease, kube_deadline(cluster->client, REQUEST_OPTIONAL, CLOCK_NEVER), &ignored) < 0)
		err_release(&ignored);
	loop_set_interrupt(loop, interrupt_fd);
	kube_lease_free(lease);
}
