/* See include/consul/health/snapshot_advice.h. */
#include "consul/health/snapshot_advice.h"

#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

static bool has_data(const struct server *server)
{
	return server->container && server->container->running && server->view.self_known &&
	       server->view.self.last_log_index > 0;
}

static bool has_more(const struct self *a, const struct self *b)
{
	if ((a->role == RAFT_LEADER) != (b->role == RAFT_LEADER))
		return a->role == RAFT_LEADER;
	if (a->last_log_term != b->last_log_term)
		return a->last_log_term > b->last_log_term;
	return a->last_log_index > b->last_log_index;
}

const struct server *backup_source(const struct snapshot *snapshot)
{
	const struct server *best = NULL;

	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct server *server = &snapshot->servers[i];

		if (has_data(server) && (!best || has_more(&server->view.self, &best->view.self)))
			best = server;
	}
	return best;
}

char *backup_command(const struct snapshot *snapshot, const char *verb)
{
	_cleanup_free_ char *set = shell_word(snapshot->set.name);

	return where_text(snapshot_where(snapshot), "kubectl consul snapshot %s {set} %s.snap", verb, set);
}
