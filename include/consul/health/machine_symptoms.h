/*
 * consul/health/machine_symptoms.h - summarizes what the servers' logs and member lists show about a machine, which is
 * a client agent outside Kubernetes that was set up by `client machine`. This module sends no requests.
 */
#ifndef CONSUL_HEALTH_MACHINE_SYMPTOMS_H
#define CONSUL_HEALTH_MACHINE_SYMPTOMS_H

#include "consul/model/cluster_state.h"

/* A summary of the log lines of all servers that report one symptom. */
struct symptom_summary {
	const struct server *server;       /* The server that logged the newest line, or NULL if no line is recent. */
	const struct machine_lines *lines; /* The lines from that server's log. */
	int64_t count;
	bool goes_on; /* At least one server keeps logging this symptom. */
};

struct symptom_summary machine_symptom_summary(const struct cluster_state *state, const struct machine *machine,
					       enum machine_symptom symptom);

/*
 * Adds the names of the machines that are worth a connection test: the failed members, and the alive members for which
 * the servers' logs show MACHINE_TCP_FAILS or MACHINE_IS_SILENT. In a deep check (diagnostics.is_deep), adds all alive
 * members too. Adds nothing without a leader.
 */
void machines_to_test(const struct cluster_state *state, struct strv *names);

#endif
