/*
 * outcome.h - what a run has changed, as lines that are equal for two runs with the same effect. Times are left out.
 * Random values, such as tokens, certificates and UIDs, are only told apart from those that existed before the run.
 * The Lease, which carries the journal, is not a part of the outcome.
 */
#ifndef CLI_SWEEP_OUTCOME_H
#define CLI_SWEEP_OUTCOME_H

#include "support/live.h"

/* The name of an object that a command creates only for itself contains this text in an outcome. */
#define OUTCOME_TEMPORARY "<temporary>"

/* Returns a new copy of text without times, in which random values are "<new>" unless `known` contains them. */
char *outcome_scrub(const char *text, const char *known);

/* Adds a line "+ PATH FIELD VALUE" or "- PATH FIELD VALUE" for each difference, in sorted order. */
void outcome_list_changes(const struct live *before, const struct live *after, struct strv *changes);

#define OUTCOME_AFTER_COPY     ", after a copy was stored"
#define OUTCOME_AFTER_DOWNLOAD ", after a snapshot was downloaded"

/* Adds the steps that cannot be taken back. Each step names the copies that were saved before it. */
void outcome_list_steps(const struct live *after, struct strv *steps);

/* Adds the lines that `list` contains more often than `other`, each with a prefix. Both lists must be sorted. */
void outcome_subtract(const struct strv *list, const struct strv *other, const char *prefix, struct strv *rest);

#endif
