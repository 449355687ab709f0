#include "tasks/backup/restore/rehearsal.h"

#include "consul/model/redact.h"
#include "tasks/backup/restore/restore.h"
#include "util/clock.h"

#define EXPLAIN_MS ((int64_t)30 * 1000)

static const struct access by_tunnel = { .via = VIA_TUNNEL };

/*
 * Returns true if the server exited without being killed. A server that SIGKILL stopped, for example for lack of
 * memory, does not show that the snapshot is invalid.
 */
static bool has_exited_by_itself(const struct temporary_pod *pod)
{
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_free_ char *exit_code = NULL;

	return temporary_pod_run(pod, "cat \"$rehearsal/status\"", &exit_code, &unread) == 0 &&
	       !str_equal(exit_code, "137");
}

/*
 * Adds the reason from the server's log to `err`, and returns -1. If Consul cannot load the data, it panics. The plugin
 * then sees only a broken tunnel, and the reason is in the log.
 */
static int explain(struct temporary_pod *pod, struct err *err)
{
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_free_ char *words = NULL, *quoted = NULL;

	if (err->kind == ERR_INTERRUPTED)
		return -1;
	pod->deadline_ms = clock_monotonic_ms() + EXPLAIN_MS;
	if (temporary_pod_run(pod, "last_words", &words, &unread) < 0) {
		words = temporary_pod_end(pod);
		return words ? err_wrap(err, "the temporary pod has terminated (%s)", words) : -1;
	}
	if (!*words) {
		if (err->cause == ERR_CAUSE_AGENT_FAILED)
			err->kind = ERR_INVALID;
		return -1;
	}
	quoted = redact_quote(words);
	err_release(err);
	return err_set(err, has_exited_by_itself(pod) ? ERR_INVALID : ERR_FAILED, "%s", quoted);
}

int rehearsal_run(struct temporary_pod *pod, int fd, uint64_t size, struct rehearsal *ret, struct err *err)
{
	struct kube_client *client = pod->cluster->client;
	const struct snapshot_target only_count = { .idle_ms = pod->cluster->idle_ms };
	_cleanup_free_ char *memory = NULL, *removed = NULL;
	int64_t began_ms, patience_ms;
	uint64_t kib;
	bool in_doubt;

	if (temporary_pod_run(pod, "start_server", &ret->version, err) < 0)
		return -1;
	began_ms = clock_monotonic_ms();
	patience_ms = only_count.idle_ms > 0 ? pod->deadline_ms - began_ms : 0;
	if (restore_send(client, &pod->server, &by_tunnel, fd, size, pod->deadline_ms, patience_ms, &in_doubt, err) < 0)
		return explain(pod, err);
	ret->restore_ms = clock_monotonic_ms() - began_ms;
	pod->deadline_ms = clock_later(pod->deadline_ms, patience_ms);
	if (temporary_pod_run(pod, "peak_memory_kib", &memory, err) < 0 ||
	    snapshot_download(client, &pod->server, &by_tunnel, &only_count, pod->deadline_ms, &ret->restored, err) < 0)
		return explain(pod, err);
	pod->deadline_ms = clock_later(pod->deadline_ms, patience_ms);
	if (temporary_pod_run(pod, "removed_nodes", &removed, err) < 0)
		return -1;
	ret->peak_bytes = str_to_uint64(memory, &kib) == 0 ? kib * 1024 : 0;
	ret->has_removed_nodes = *removed;
	return 0;
}

void rehearsal_release(struct rehearsal *rehearsal)
{
	free(rehearsal->version);
}
