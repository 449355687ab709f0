/*
 * tasks/failover/kv_probe.h - a client that continuously writes and reads keys during a drill, through the servers
 * that are not crashed. It measures how long Consul served no requests, and checks that no acknowledged write was lost.
 *
 * The probe runs on the Kubernetes client's event loop, which runs during observations and sleeps
 * (consul/run/ops_kube.h). Any time in which the loop does not run is therefore measured as a gap in service. The probe
 * always uses tunnels (kube/stream/tunnel.h), regardless of the access settings. As in the rest of the plugin, HTTPS
 * certificates are not verified inside a tunnel. RBAC: the user needs "get" and "create" on pods/portforward.
 *
 * Every KV_PROBE_INTERVAL_MS, the probe starts one write and one read, using the servers in turn. The write is PUT
 * /v1/kv/kubectl-consul/probe/RANDOM/N with the value N. The read is a GET of the first of those keys, with default
 * consistency. With ACLs, the token needs this rule:
 *   key_prefix "kubectl-consul/" { policy = "write" }
 *
 * No key is written twice. While there is no leader, a server holds a request for up to 7 s (rpc_hold_timeout), and
 * executes it after the election even if the client has given up. An old write could therefore overwrite a newer write
 * to the same key, which would look like data loss. At the end, the probe looks up all acknowledged keys. Writes that
 * received no response may or may not have been stored.
 *
 * Up to KV_PROBE_LANES writes and as many reads run concurrently on each server, each in its own tunnel. While there is
 * no leader, most requests wait at a server, and the first successful request ends the gap, regardless of when it was
 * sent. Each request times out after KV_PROBE_TIMEOUT_MS, so that a server that has not noticed the loss of the leader
 * does not lengthen the gap much. A tunnel that fails is not used for one second, while the other tunnels continue.
 *
 * On Consul 1.8.7, the probe was compared with a client that writes directly to the pod addresses. For gaps of 1.3 to
 * 15 s, the two measurements agreed to within 40 ms.
 *
 * Sources: Consul's agent/consul/rpc.go (forward: RPCHoldTimeout, JitterFraction), and the KV API documentation.
 */
#ifndef TASKS_FAILOVER_KV_PROBE_H
#define TASKS_FAILOVER_KV_PROBE_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

#define KV_PROBE_INTERVAL_MS ((int64_t)50)
#define KV_PROBE_TIMEOUT_MS  ((int64_t)2000)
#define KV_PROBE_LANES       3
/*
 * All probes write their keys under this prefix. If the plugin is killed during a probe, the user can remove the
 * leftover keys with `consul kv delete -recurse` and this prefix.
 */
#define KV_PROBE_PREFIX      "kubectl-consul/probe/"

/*
 * This struct counts the outcomes of either the writes or the reads. Its functions are pure. Times are monotonic
 * (util/clock.h).
 */
struct kv_probe_count {
	int64_t tried, served, failed; /* tried is the sum of served and failed. */
	int64_t last_served_ms;        /* -1 if no request has succeeded. */
	int64_t longest_gap_ms;        /* The longest time between two successful requests. */
	struct err first_err;          /* the first failure */
};

#define KV_PROBE_COUNT_INIT { .last_served_ms = -1 }
void kv_probe_count_served(struct kv_probe_count *count, int64_t now_ms);
void kv_probe_count_failed(struct kv_probe_count *count, struct err *err); /* Moves the error out of err. */
void kv_probe_count_end(struct kv_probe_count *count, int64_t now_ms);     /* Updates longest_gap_ms up to now_ms. */
void kv_probe_count_release(struct kv_probe_count *count);

/* In this result, writes.served is the number of acknowledged writes. */
struct kv_probe_result {
	struct kv_probe_count writes, reads;
	bool checked;         /* True if all acknowledged writes were looked up with a consistent read. */
	int64_t lost;         /* The number of acknowledged writes that were missing. */
	struct err check_err; /* Why the lookup failed. Empty if it succeeded. */
	char *left;           /* The prefix of the keys that could not be removed, or NULL. */
};

#define KV_PROBE_RESULT_INIT { .writes = KV_PROBE_COUNT_INIT, .reads = KV_PROBE_COUNT_INIT }
void kv_probe_result_release(struct kv_probe_result *result);

struct kv_probe;

/*
 * Starts the probe, and returns when one write and one read have succeeded, or at deadline_ms. The probe uses all
 * servers in state except the pod victim, which may be NULL. client and access are borrowed until kv_probe_free, and
 * the token in access must not change until then.
 *
 * Fails immediately with ERR_FORBIDDEN if the user may not open tunnels, or if the ACL token may not write the probe's
 * keys. The hint contains the missing rule. Fails immediately with ERR_UNREACHABLE if no server can be used. At the
 * deadline, fails with the last error or with ERR_TIMEOUT, and a few keys may remain in Consul.
 */
int kv_probe_start(struct kube_client *client, const struct cluster_state *state, const struct access *access,
		   const char *victim, int64_t deadline_ms, struct kv_probe **ret_probe, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Stops the probe. Waits up to KV_PROBE_TIMEOUT_MS for the requests in progress, checks the acknowledged writes, and
 * removes the keys. If Consul executes a delayed write after that removal, its key remains. Blocks until deadline_ms at
 * the latest.
 *
 * Without a leader, the keys can be neither checked nor removed. That is reported in ret_result and is not a failure.
 * The function fails only with ERR_INTERRUPTED.
 *
 * Initialize ret_result with KV_PROBE_RESULT_INIT. It receives the counts even on failure, and the caller releases it.
 * Afterwards, the only valid call on probe is kv_probe_free.
 */
int kv_probe_stop(struct kv_probe *probe, int64_t deadline_ms, struct kv_probe_result *ret_result, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Aborts the requests in progress and frees probe, which may be NULL. The keys remain in Consul unless kv_probe_stop
 * was called first.
 */
void kv_probe_free(struct kv_probe *probe);

#endif
