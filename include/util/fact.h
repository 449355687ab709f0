/*
 * util/fact.h - the answer to a question: yes, no, or unknown with a reason. Performs no I/O.
 *
 * A fact is a struct so that it cannot be used as a condition. Code must ask for one of the three answers, and so
 * cannot mistake "unknown" for "no". A fact that is all zeros is unknown.
 */
#ifndef UTIL_FACT_H
#define UTIL_FACT_H

#include <stdbool.h>
#include "util/err.h"

enum fact_answer { FACT_UNKNOWN, FACT_NO, FACT_YES };

struct fact {
	enum fact_answer answer;
	const char *why; /* Why the answer is unknown, or NULL. Borrowed. */
};

static inline struct fact fact_of(bool is_true)
{
	return (struct fact){ .answer = is_true ? FACT_YES : FACT_NO };
}

static inline struct fact fact_unknown(const char *why)
{
	return (struct fact){ .why = why };
}

/* Returns a fact that is unknown because a read failed or was not attempted. The result borrows the error's message. */
static inline struct fact fact_unread(const struct err *reason)
{
	return fact_unknown(reason->kind == ERR_FORBIDDEN ? "permission denied" : reason->message);
}

static inline bool fact_is_yes(struct fact fact)
{
	return fact.answer == FACT_YES;
}

static inline bool fact_is_no(struct fact fact)
{
	return fact.answer == FACT_NO;
}

static inline bool fact_is_unknown(struct fact fact)
{
	return fact.answer == FACT_UNKNOWN;
}

/* Returns yes if either fact is yes, and no if both are no. Otherwise, returns the first unknown fact. */
static inline struct fact fact_or(struct fact first, struct fact second)
{
	return fact_is_no(first) || fact_is_yes(second) ? second : first;
}

static inline const char *fact_why(struct fact fact)
{
	return fact.why ? fact.why : "not read";
}

#endif
