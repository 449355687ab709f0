/*
 * consul/model/applications.h - what applications have at the servers, and so may lose by a change. Plain data, part of the
 * state: consul/observe/applications.h fills it, and consul/plan/applications.h reads it. All zeros is "not read".
 *
 * A registration belongs to the agent that took it: the agent keeps it in its data directory, and makes the catalog agree.
 * A session belongs to the agent's node, and ends when that node leaves or fails.
 */
#ifndef CONSUL_MODEL_APPLICATIONS_H
#define CONSUL_MODEL_APPLICATIONS_H

#include "util/err.h"
#include "util/str.h"

/* What belongs to one agent, which is a server or a client agent. Names are sorted, and safe to print. */
struct registrations {
	struct strv services; /* each name once, without "consul" */
	struct strv checks;   /* that belong to no service */
	struct strv sessions; /* the name of each, else its id */
	struct err err;       /* why the lists may lack something */

	struct strv healthy;     /* the services that have an instance without a critical check; only from the catalog */
	struct strv session_ids; /* sorted */
	struct strv locked_keys; /* the keys that these sessions hold */
	char *locks_gap;         /* why locked_keys may be incomplete; NULL if all keys were searched */

	bool can_copy;       /* the agent has files for them, and these can be read */
	struct err copy_err; /* why they cannot be read; empty if that was not tried */
	bool copy_waits;     /* a copy of the files of its former volume was saved, and is not registered again yet */
	int64_t copied_at;
};

/* The sidecar proxies and gateways of the service mesh, in the whole catalog. */
struct proxies {
	struct strv names;
	struct err err; /* why the list may lack some */
};

bool registrations_exist(const struct registrations *registrations); /* services or checks */
void registrations_release(struct registrations *registrations);

#endif
