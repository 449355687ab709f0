/* show.h - shows what a deploy would do, for `diff`, --dry-run and --preflight. */
#ifndef CMD_DEPLOY_SHOW_H
#define CMD_DEPLOY_SHOW_H

#include "screen.h"

int deploy_show_stages(struct deploy_screen *screen, struct err *err) __attribute__((warn_unused_result));

/* Shows the objects of -f. This function also handles -o. */
int deploy_show_files(struct deploy_screen *screen, struct err *err) __attribute__((warn_unused_result));

#endif
