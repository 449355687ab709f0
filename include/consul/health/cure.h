/*
 * consul/health/cure.h - the paragraphs that say what to do about one cause of a finding.
 *
 * A finding can have several causes, and advice for one cause can be wrong for another. Therefore, each cause and each
 * guess has a command that fixes it, or a cure. A cure is a section "### NAME: TITLE" of a finding's entry in
 * src/manual/reference/findings.md. The build generates the table and enum cure_id from those sections, and
 * `explain NAME` prints one of them. The whole page of a finding with CLASS_ONE_CURE is also a cure. A finding may use
 * a cure from the entry of another finding.
 */
#ifndef CONSUL_CURE_H
#define CONSUL_CURE_H

#include "consul/health/finding.h"
#include "cure_ids.h"

struct cure {
	enum cure_id id;
	const char *name;  /* A topic of `explain`. */
	const char *title; /* NULL if the cure is a finding's whole page. */
	const char *text;  /* In the format of finding_kind.explanation. NULL if the title is NULL. */
};

extern const struct cure cures[]; /* The last row has a NULL name. */

/* Returns the cure that has this ID, or NULL for CURE_NONE. */
const struct cure *cure_of(enum cure_id id);

/* Returns the section that has this name, ignoring case, or NULL if there is none. */
const struct cure *cure_find(const char *name);

/* Returns the command that prints the cure. The caller frees the string. */
char *cure_command(const struct cure *cure) __attribute__((warn_unused_result));

/* Sets the cure for the finding's current cause. Setting another cause replaces the cure. */
void finding_set_cure(struct finding *finding, enum cure_id id);

#endif
