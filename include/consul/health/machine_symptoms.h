/* consul/health/machine_symptoms.h - what the servers' logs and member lists show about a machine. Pure. */
#ifndef CONSUL_HEALTH_MACHINE_SYMPTOMS_H
#define CONSUL_HEALTH_MACHINE_SYMPTOMS_H

#include "consul/model/cluster_state.h"

/* The lines of all servers that report one symptom. */
struct symptom_summary {
	const struct server *server;       /* the server that has logged the newest line; NULL if no line is recent */
	const struct machine_lines *lines; /* from the log of that server */
	int64_t count;
	bool goes_on; /* at least one server logs the line repeatedly, and has not stopped */
};

struct symptom_summary machine_symptom_summary(const struct cluster_state *state, const struct machine *machine,
					       enum machine_symptom symptom);

/* Adds the machines for which a connection test would tell more: those with a symptom, or all of them in a deep check. */
void machines_to_test(const struct cluster_state *state, struct strv *names);

#endif
