/*
 * The simulated operator: story_operator.c reads `health` and judges the outcome, and operator_commands.c runs one
 * recommended command.
 */
#ifndef SIM_OPERATOR_H
#define SIM_OPERATOR_H

#include "consul/health/finding.h"
#include "story_state.h"

enum outcome {
	OUTCOME_RAN,       /* The command has done something, or has found nothing to do. */
	OUTCOME_REFUSED,   /* It has refused before any change. */
	OUTCOME_EXPLAINED, /* The dry run of `recover` has said why it cannot help. */
};

/* Starts a run of the plugin. `health` and `recover` also meet servers that reject the token. */
void operator_begin_run(struct story *story, bool reads_outages);

/* Runs the finding's typed advice as the command would, with --yes. */
enum outcome operator_follow(struct story *story, const struct finding *finding);

#endif
