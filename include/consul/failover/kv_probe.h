/*
 * consul/failover/kv_probe.h - a client that writes and reads all the time during a drill, through the servers that are not
 * crashed. It measures for how long Consul served no request, and checks that no acknowledged write was lost.
 *
 * It runs on the client's loop, which observations and sleeps drive (consul/run/ops_kube.h): time in which the loop does not
 * run counts as a gap. Tunnels only (kube/stream/tunnel.h), whatever access says; HTTPS inside a tunnel is not verified, as
 * elsewhere. RBAC: get and create on pods/portforward.
 *
 * Every KV_PROBE_INTERVAL_MS a write begins: PUT /v1/kv/kubectl-consul/probe/RANDOM/N, value N, through the servers in
 * turn; and a read: GET of the first of those keys, default consistency. With ACLs that needs the rule
 * key_prefix "kubectl-consul/" { policy = "write" }.
 *
 * No key is written twice. Without a leader a server holds a request for up to 7 s (rpc_hold_timeout), and carries it out when
 * there is a leader, even if the client has given up: an old write could overwrite a newer one of the same key, and look
 * like a loss. At the end all acknowledged keys are looked up; writes without an answer may be there or not.
 *
 * Up to KV_PROBE_LANES writes and as many reads run at the same time with each server, each in its own tunnel. Without a leader
 * most requests wait at a server, and the first that is served ends the gap, whenever it was sent. Each is given up after
 * KV_PROBE_TIMEOUT_MS, so that a request at a server that has not noticed the loss of the leader does not lengthen the gap
 * much. A tunnel that fails rests for a second; the others continue.
 *
 * Measured beside a client that writes to the pods' addresses, on 1.8.7: gaps of 1.3 to 15 s, the same to 40 ms.
 *
 * Sources: Consul's agent/consul/rpc.go (forward: RPCHoldTimeout, JitterFraction), api-docs kv.
 */
#ifndef CONSUL_FAILOVER_KV_PROBE_H
#define CONSUL_FAILOVER_KV_PROBE_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

#define KV_PROBE_INTERVAL_MS ((int64_t)50)
#define KV_PROBE_TIMEOUT_MS  ((int64_t)2000)
#define KV_PROBE_LANES       3
/* All probes write below this prefix: `consul kv delete -recurse` removes what a killed one has left. */
#define KV_PROBE_PREFIX      "kubectl-consul/probe/"

/* The outcomes of one kind of request. Pure. Times are monotonic (util/clock.h). */
struct kv_probe_count {
	int64_t tried, served, failed; /* tried: served and failed together */
	int64_t last_served_ms;        /* -1: never */
	int64_t longest_gap_ms;        /* the longest time between two that were served */
	struct err first_err;          /* the first failure */
};

#define KV_PROBE_COUNT_INIT { .last_served_ms = -1 }
void kv_probe_count_served(struct kv_probe_count *count, int64_t now_ms);
void kv_probe_count_failed(struct kv_probe_count *count, struct err *err); /* takes err over, and leaves it empty */
void kv_probe_count_end(struct kv_probe_count *count, int64_t now_ms);     /* a gap that has not ended counts up to now */
void kv_probe_count_release(struct kv_probe_count *count);

/* writes.served: the acknowledged writes. */
struct kv_probe_result {
	struct kv_probe_count writes, reads;
	bool checked;         /* all acknowledged writes were looked up at the end, with a consistent read */
	int64_t lost;         /* how many were missing */
	struct err check_err; /* why they were not looked up; empty if they were */
	char *left;           /* the prefix of keys that could not be removed; NULL: all were */
};

#define KV_PROBE_RESULT_INIT { .writes = KV_PROBE_COUNT_INIT, .reads = KV_PROBE_COUNT_INIT }
void kv_probe_result_release(struct kv_probe_result *result);

struct kv_probe;

/*
 * Starts the probe, and returns when one write and one read were served, or at deadline_ms. It uses all servers of the
 * state but victim (a pod; NULL: all). client and access are borrowed until kv_probe_free, and the token of access may not
 * change before.
 *
 * ERR_FORBIDDEN, at once: no permission for tunnels, or an ACL token that may not write there; the hint has the missing rule.
 * ERR_UNREACHABLE, at once: there is no server to use. At the deadline: the last error, or ERR_TIMEOUT; then a few keys may be
 * left in Consul.
 */
int kv_probe_start(struct kube_client *client, const struct cluster_state *state, const struct access *access,
		   const char *victim, int64_t deadline_ms, struct kv_probe **ret_probe, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Stops the probe: waits for the requests in progress (KV_PROBE_TIMEOUT_MS at most), checks the acknowledged writes, and
 * removes the keys (a write that Consul carries out later stays). Blocks until deadline_ms at most. Without a leader neither
 * is possible: that is not a failure, and ret_result says so. Fails only with ERR_INTERRUPTED.
 *
 * ret_result (KV_PROBE_RESULT_INIT) has the counts in either case, and the caller releases it. Then only kv_probe_free may
 * follow.
 */
int kv_probe_stop(struct kv_probe *probe, int64_t deadline_ms, struct kv_probe_result *ret_result, struct err *err)
	__attribute__((warn_unused_result));

/* Aborts the requests in progress. Without kv_probe_stop before it the keys stay. NULL is fine. */
void kv_probe_free(struct kv_probe *probe);

#endif
