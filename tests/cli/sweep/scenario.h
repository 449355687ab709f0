/*
 * scenario.h - the table of commands that change a cluster, and one run of such a command on support/live.h.
 * faults.c and approval.c generate their tests from the table in scenarios.c.
 */
#ifndef CLI_SWEEP_SCENARIO_H
#define CLI_SWEEP_SCENARIO_H

#include "../cli.h"

#include <criterion/parameterized.h>

#include "support/live.h"

/* A cluster before the command, and a directory for files. In a command line, "DIR/" stands for that directory. */
struct stage {
	struct live *live;
	char *directory;
};

struct scenario {
	const char *name;
	void (*prepare)(struct stage *stage); /* NULL if the namespace is empty. */
	const char *command;                  /* The words that a user types on a terminal, separated by spaces. */
	const char *in_script;                /* --yes if a terminal is asked, --pause if it pauses, or else NULL. */
	const char *changes;                  /* A pattern for one line of the outcome, which proves that the command worked. */
	bool is_refused;                      /* The command must change nothing, and `changes` is a part of its error. */
	bool has_no_dry_run;
};

extern const struct scenario scenarios[];
extern const size_t scenario_count;

/* Returns the indexes of the scenarios as parameters. $SWEEP_SCENARIO is a pattern that selects some by name. */
struct criterion_test_params scenario_parameters(void);

struct stage stage_of(const struct scenario *scenario);
struct stage stage_named(const char *name); /* Returns the stage of the scenario with this name. */
void stage_release(struct stage *stage);
#define _cleanup_stage_ _cleanup_(stage_release)

/* Runs a command that prepares the stage, and asserts that it succeeds. stage_apply then stores the printed objects. */
void stage_run(struct stage *stage, const char *command);
void stage_apply(struct stage *stage, const char *command);

/* Writes the file DIR/NAME. */
void stage_write(const struct stage *stage, const char *name, const char *text);

/* One run of a command on a copy of the stage's cluster. */
struct trial {
	struct live *live;
	struct running *running; /* Valid only in the hooks of struct trial_options. */
	struct run_result result;
	size_t questions;    /* How often the terminal was asked. */
	struct strv changes; /* See outcome.h. */
	struct strv steps;
};

struct trial_options {
	const char *options; /* Further words for the command line, or NULL. */
	bool is_on_terminal; /* Every question is answered with yes. */
	bool has_real_clock; /* Needed if a response is delayed. See tests/tools/idle_clock.h. */
	unsigned short columns;
	const struct apiserver_route *first;

	/* Sees each request before the cluster, which answers unless the hook sets answer->status. See http_answer_fn. */
	void (*on_request)(void *context, struct trial *trial, const struct apiserver_request *request,
	                   struct http_answer *answer);
	void (*on_question)(void *context, struct trial *trial); /* Runs before a question is answered. */
	void *context;
};

/* Every run asserts that the command leaves no file in its TMPDIR, even if a hook has killed it. */
struct trial trial_run(const struct stage *stage, const struct scenario *scenario, struct trial_options options);

/* Runs any command, and makes its result the stage's cluster. The trial has no `changes` and no `steps`. */
struct trial stage_advance(struct stage *stage, const char *command, struct trial_options options);

/* Returns whether Consul has replaced its data during the run. */
bool trial_has_restored(const struct trial *trial);

/* Asserts that a run without faults has done what the scenario says, and has sent only requests that are scripted. */
void trial_assert_expected(const struct trial *trial, const struct scenario *scenario);

void trial_release(struct trial *trial);
#define _cleanup_trial_ _cleanup_(trial_release)

#endif
