/* screen.h - displays the events of a deploy (tasks/deploy/run/user.h). */
#ifndef CMD_DEPLOY_SCREEN_H
#define CMD_DEPLOY_SCREEN_H

#include "cmd/common/await_servers.h"
#include "cmd/common/change.h"
#include "cmd/deploy.h"

#define DEPLOY_ACCESS_TITLE "Access:"

/* This struct holds what the output of one run remembers. It must not be moved. */
struct deploy_screen {
	const struct cmd_context *context;
	const struct deploy_options *options;
	struct deploy_run *run;
	int exit_code;      /* Set by `diff`. Other runs have the code of their verdict. */
	struct owner owner; /* The tool that manages the StatefulSet, if the command must warn about it. */

	char *user_name;
	struct change_display goals;
	struct await_display waiting;
	struct strv written;       /* The objects that any stage writes. They are never reported as unchanged. */
	struct strv client_steps;  /* From the last plan that has observed the clients. */
	size_t stage_count;        /* The number of stages shown to the user, or 0 if no list was shown. */
	size_t created, unchanged; /* The counts of objects for the next summary line on a terminal. */
};

/* Returns the user for screen->run, whose cluster must be set. The result borrows the screen. */
struct deploy_user deploy_screen_user(struct deploy_screen *screen);
void deploy_screen_release(struct deploy_screen *screen);

/* Prints the warnings and the losses in `round`. Each is printed only once per run. */
void deploy_print_warnings(struct deploy_screen *screen, const struct deploy_round *round);

/* Works like deploy_print_warnings, for the warnings that a later round can add. */
void deploy_print_new_warnings(struct deploy_screen *screen, const struct deploy_round *round);

/* Prints screen->client_steps as messages, below the heading. Prints nothing if there are no steps. */
void deploy_print_client_steps(const struct deploy_screen *screen, const char *heading);

#endif
