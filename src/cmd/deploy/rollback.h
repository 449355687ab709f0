/* rollback.h - tells the user which run a rollback undoes. */
#ifndef CMD_DEPLOY_ROLLBACK_H
#define CMD_DEPLOY_ROLLBACK_H

#include "screen.h"

/* If the run is a rollback, prints what it undoes. Only the first call prints anything. */
void deploy_print_undone(struct deploy_screen *screen, const struct deploy_round *round);

#endif
