/*
 * consul/plan/applications.h - rule 12: what applications lose when servers stop, and what is kept for them. Pure.
 *
 * The state needs its registrations (consul/model/applications.h). Notes are single lines, and stop no plan.
 */
#ifndef CONSUL_PLAN_APPLICATIONS_H
#define CONSUL_PLAN_APPLICATIONS_H

#include "consul/plan/plan.h"

/* What a command does to a server's agent. */
enum agent_fate {
	AGENT_STAYS,
	AGENT_CRASHES,  /* it does not leave, and returns with its data */
	AGENT_RESTARTS, /* it returns with its data */
	AGENT_ERASED,   /* it returns without */
	AGENT_REMOVED,
};

enum agent_fate goal_fate_of(const struct goal *goal, const struct cluster_state *state, const struct server *server);

/* fates: one for each server of the state. */
void applications_notes(const struct cluster_state *state, const enum agent_fate *fates, struct strv *notes);
void applications_goal_notes(const struct cluster_state *state, const struct goal *goal, struct strv *notes);

/* Returns "the locks on a and b" as a new string, or NULL if no locked key was found. */
char *applications_locks_text(const struct registrations *own) __attribute__((warn_unused_result));

/* If the agent has sessions, adds the note that they and their locks are lost. */
void applications_note_sessions(const char *agent, const struct registrations *own, bool may_stay, struct strv *notes);

/* If the search for locked keys was incomplete, adds a note with the reason, unless notes already has it. */
void applications_note_locks_gap(const struct registrations *own, struct strv *notes);

/* The server whose registrations must be copied before this step, which leads to the end of its volume; NULL: none. */
const struct server *applications_erased_by(const struct cluster_state *state, const struct goal *goal, const struct step *step);

/* Adds "web on consul-1" for each service that returns by the notes of this goal. goal NULL: for each that is registered. */
void applications_list(const struct cluster_state *state, const struct goal *goal, struct strv *services);

#endif
