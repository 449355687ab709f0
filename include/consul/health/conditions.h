/* consul/health/conditions.h - what the diagnostics (consul/model/diagnostics.h) mean, for findings and for the planner. Pure. */
#ifndef CONSUL_HEALTH_CONDITIONS_H
#define CONSUL_HEALTH_CONDITIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/health/diagnosis.h"

#define USAGE_WARN_PERCENT 80

/* Its data volume has no room: by df, or by what the server said a moment ago. */
bool condition_is_full(const struct cluster_state *state, const struct server *server);

/* Its write-ahead log has no room for the next segment. */
bool condition_lacks_segment(const struct cluster_state *state, const struct server *server);

/* Its write-ahead log could not create or write a segment. It stores nothing until Consul restarts, even with room. */
bool condition_is_sealed(const struct cluster_state *state, const struct server *server);

/* It answers and votes, but is not seen to store what the leader commits: for whatever reason. */
bool condition_stores_nothing(const struct cluster_state *state, const struct server *server);

/* 1, 0, or -1: there is no leader that tells it. */
int64_t condition_writes_commit(const struct cluster_state *state, const struct assessment *assessment);

/* The most elections that any server has logged since the servers last started, in the recent log. NULL: no log is known. */
const struct log_error_count *condition_elections(const struct cluster_state *state);

/*
 * What has expired, so that a server that starts now cannot connect to the others: "the authority of RPC". New string; NULL:
 * no certificate is known to have expired.
 */
char *condition_expired(const struct cluster_state *state) __attribute__((warn_unused_result));

/* It uses a certificate that a server that starts now would refuse. */
bool condition_cert_untrusted(const struct cluster_state *state, const struct server *server);

/* The client agents that have failed, by the member list that counts. */
void condition_failed_clients(const struct assessment *assessment, struct strv *ret_names);

/* Adds the servers in that condition. */
void condition_group(const struct diagnosis *diagnosis, bool (*has)(const struct cluster_state *, const struct server *),
                   struct group *group);

/* One finding for the servers that log this error again and again: "WHAT consul-0: …". */
void condition_report(struct diagnosis *diagnosis, enum log_error_kind log_error, enum finding_id kind, const char *what);

#endif
