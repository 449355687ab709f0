/* consul/health/symptoms.h - what the signals (consul/model/diagnostics.h) mean, for findings and for the planner. Pure. */
#ifndef CONSUL_SYMPTOMS_H
#define CONSUL_SYMPTOMS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/health/diagnosis.h"

#define ROOM_WARN_PERCENT 80

/* Its data volume has no room: by df, or by what the server said a moment ago. */
bool symptom_is_full(const struct snapshot *snapshot, const struct server *server);

/* 1, 0, or -1: there is no leader that tells it. */
int64_t symptom_writes_commit(const struct snapshot *snapshot, const struct assessment *assessment);

/* The most elections that any server has logged since the servers last started, in the recent log. NULL: no log is known. */
const struct complained *symptom_elections(const struct snapshot *snapshot);

/*
 * What has expired, so that a server that starts now cannot connect to the others: "the authority of RPC". New string; NULL:
 * nothing is known to.
 */
char *symptom_expired(const struct snapshot *snapshot) __attribute__((warn_unused_result));

/* It uses a certificate that a server that starts now would refuse. */
bool symptom_is_disowned(const struct snapshot *snapshot, const struct server *server);

/* The client agents that have failed, by the member list that counts. */
void symptom_failed_clients(const struct assessment *assessment, struct strv *ret_names);

/* Adds the servers with the symptom. */
void symptom_group(const struct diagnosis *diagnosis, bool (*has)(const struct snapshot *, const struct server *),
                   struct group *group);

/* One finding for the servers that make this complaint again and again: "WHAT consul-0: …". */
void symptom_report(struct diagnosis *diagnosis, enum complaint complaint, const char *kind, const char *what);

#endif
