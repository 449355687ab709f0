/*
 * consul/model/applications.h - the services, checks and sessions that applications have registered with the servers,
 * and could lose during a change. Plain data, and part of the cluster state.
 *
 * consul/observe/catalog/applications.h fills in the structs, and consul/plan/applications.h reads them. A struct that
 * is all zeros was not read.
 *
 * A registration belongs to the agent that received it. The agent stores the registration in its data directory and
 * synchronizes it to the catalog. A session belongs to the agent's node, and is invalidated when that node leaves or
 * fails.
 */
#ifndef CONSUL_MODEL_APPLICATIONS_H
#define CONSUL_MODEL_APPLICATIONS_H

#include "util/err.h"
#include "util/str.h"

/* This struct lists the registrations of one server or client agent. The names are sorted and safe to print. */
struct registrations {
	struct strv services; /* Distinct service names, excluding "consul". */
	struct strv checks;   /* The checks that belong to no service. */
	struct strv sessions; /* The name of each session, or its ID if it has no name. */
	struct err err;       /* Why the lists may be incomplete. */

	/* The services that have an instance without a critical check. Set only when read from the catalog. */
	struct strv healthy;
	struct strv session_ids; /* Sorted. */
	struct strv locked_keys; /* the keys that these sessions hold */
	char *locks_gap;         /* why locked_keys may be incomplete; NULL if all keys were searched */

	bool can_copy;       /* The agent has stored the registrations in files that can be read. */
	struct err copy_err; /* Why the files cannot be read. Empty if reading was not attempted. */
	/*
	 * The plugin has saved the registration files from the agent's previous volume, and has not yet registered
	 * their contents again.
	 */
	bool copy_waits;
	int64_t copied_at;
};

/* This struct lists the sidecar proxies and gateways of the service mesh in the whole catalog. */
struct proxies {
	struct strv names;
	struct err err; /* Why the list may be incomplete. */
};

bool registrations_exist(const struct registrations *registrations); /* Returns true if there is a service or a check. */
void registrations_release(struct registrations *registrations);

#endif
