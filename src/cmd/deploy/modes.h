/* Each of these functions implements one mode of `deploy`. start.c chooses the mode. */
#ifndef CMD_DEPLOY_MODES_H
#define CMD_DEPLOY_MODES_H

#include "run.h"

int deploy_run_stages(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));
int deploy_show_stages(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result)); /* diff, --dry-run, --preflight */
int deploy_print_render(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result)); /* -o */
int deploy_run_files(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));    /* -f */
int deploy_secrets_only(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));
int deploy_show_values(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
