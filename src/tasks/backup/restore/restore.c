#include "tasks/backup/restore/restore.h"

#include "consul/agent/http.h"
#include "consul/run/poller.h"
#include "consul/security/acl.h"
#include "util/mem.h"

#define SNAPSHOT_PATH "/v1/snapshot"
#define MANAGEMENT    "acl = \"write\""

/* This is the interval between attempts to repair the ACLs while there is no leader. */
#define AGAIN_MS ((int64_t)500)

int restore_send(struct kube_client *client, const struct server *leader, const struct access *access, int fd,
                 uint64_t size, int64_t deadline_ms, int64_t idle_ms, bool *ret_in_doubt, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_PUT, .path = SNAPSHOT_PATH, .file = fd, .file_size = size, .idle_ms = idle_ms);

	*ret_in_doubt = false;
	if (agent_check_server(leader, err) < 0)
		return -1;
	if (agent_call(client, leader, access, &call, deadline_ms, err) < 0) {
		*ret_in_doubt = err->kind == ERR_INTERRUPTED || err_is_transient(err);
		return -1;
	}
	/*
	 * Consul checks its rate limit, the token and the archive before it changes anything. Any other error, such as
	 * a loss of leadership, may have occurred after the data was replaced.
	 */
	*ret_in_doubt = call.http_status >= 500 && !strstr(buf_text(&call.answer), "failed to read snapshot") &&
	                !retry_is_refusal(call.http_status, buf_text(&call.answer));
	return call.http_status == 200 ? 0 : agent_refused(&call, leader, "restore the snapshot", MANAGEMENT, err);
}

/* -------------------------------------------------------------------------------------------- repairs */

int restore_repair_acls(struct kube_client *client, const struct cluster_state *state, struct access *access,
                        const struct progress *progress, int64_t deadline_ms, struct err *err)
{
	struct poller poller = poller_on_client(client, AGAIN_MS, deadline_ms - AGAIN_MS);

	poller.lease = progress->lease;
	while (poller_next(&poller, err)) {
		if (acl_restore(client, state, access, progress, deadline_ms, err) == 0)
			return 0;
		if (!poller_retries(&poller, err))
			break;
	}
	return -1;
}

/*
 * A snapshot does not record the default ACL policy of its cluster, so any snapshot that contains ACL tokens is assumed
 * to come from a protected cluster.
 */
const char *restore_open_warning(const struct snapshot_info *info, const struct self *server)
{
	if (info->counts[SNAPSHOT_TOKENS] == 0)
		return NULL;
	if (server->acls_enabled == 0)
		return "Warning: the snapshot contains ACL tokens, but ACLs are disabled in this cluster. Any program "
		       "that can reach the servers can read and change the restored data.";
	if (server->acls_allow > 0)
		return "Warning: the snapshot contains ACL tokens, but this cluster's default ACL policy is \"allow\". "
		       "Programs without a token can read and change the restored data, unless a rule denies access.";
	return NULL;
}
