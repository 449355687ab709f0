#include "consul/run/progress.h"

#include "util/mem.h"

void progress_notify(const struct progress *progress, const char *format, ...)
{
	_cleanup_free_ char *line = NULL;

	if (!progress->notify)
		return;
	line = FORMAT_ARGUMENTS(format);
	progress->notify(progress->context, line);
}

void progress_print(const struct progress *progress, const char *format, ...)
{
	_cleanup_free_ char *line = NULL;

	if (!progress->print)
		return;
	line = FORMAT_ARGUMENTS(format);
	progress->print(progress->context, line);
}

void progress_found(const struct progress *progress, const struct cluster_state *state)
{
	if (progress->found)
		progress->found(progress->context, state);
}

static int check_cluster(void *cluster, struct err *err)
{
	return cluster_check_lease(cluster, err);
}

struct lease_check lease_check_of(struct consul_cluster *cluster)
{
	return (struct lease_check){ check_cluster, cluster };
}

int lease_check(const struct lease_check *lease, struct err *err)
{
	return lease->check ? lease->check(lease->context, err) : 0;
}
