/*
 * consul/model/logs/machine_log.h - recognizes the lines that an agent logs when gossip with a particular machine
 * fails. Pure.
 *
 * Such a line is evidence about the machine, and not about the agent that logs it. Source: hashicorp/memberlist,
 * state.go.
 */
#ifndef CONSUL_MODEL_MACHINE_LOG_H
#define CONSUL_MODEL_MACHINE_LOG_H

#include "util/str.h"

enum machine_symptom {
	MACHINE_UDP_FAILS, /* a probe succeeded only over TCP */
	MACHINE_TCP_FAILS, /* the periodic exchange of the member list over TCP failed */
	MACHINE_IS_SILENT, /* a probe failed over both protocols */
	MACHINE_ACCUSES,   /* The machine reported the logging agent as failed, so it is up and can send packets. */
};

/*
 * If the line reports a symptom of one of the machines in names, returns that name and sets *ret_symptom. Otherwise
 * returns NULL. names may be NULL.
 */
const char *machine_log_match(const char *line, const struct strv *names, enum machine_symptom *ret_symptom);

#endif
