#include "consul/definition/source.h"

#include "kube/rest/batch.h"
#include "util/mem.h"

static int get_from_kube(const struct deploy_source *source, struct kube_call *calls, size_t count, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(source->client, source->deadline_ms);

	for (size_t i = 0; i < count; i++)
		kube_batch_get(&batch, xstrdup(calls[i].path));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < count; i++) {
		calls[i].json = TAKE(batch.calls[i]->json);
		err_move(&calls[i].err, &batch.calls[i]->err);
	}
	return 0;
}

struct deploy_source deploy_source_kube(struct kube_client *client, int64_t deadline_ms)
{
	return (struct deploy_source){ .get = get_from_kube, .client = client, .deadline_ms = deadline_ms };
}

int deploy_reads_send(struct deploy_reads *reads, const struct deploy_source *source, struct err *err)
{
	reads->calls = xcalloc(reads->paths.count + 1, sizeof(*reads->calls));
	for (size_t i = 0; i < reads->paths.count; i++)
		reads->calls[i].path = reads->paths.items[i];
	return source->get(source, reads->calls, reads->paths.count, err);
}

void deploy_reads_release(struct deploy_reads *reads)
{
	for (size_t i = 0; reads->calls && i < reads->paths.count; i++)
		kube_call_release(&reads->calls[i]);
	free(reads->calls);
	strv_release(&reads->paths);
}
