/* accept.h - implements `recover --accept-data-loss`, which ends the report of lost data without a restore. */
#ifndef CMD_RECOVER_ACCEPT_H
#define CMD_RECOVER_ACCEPT_H

#include "cmd/common/change.h"

/* Records in the journal that the user accepts the current data. Without `yes`, only shows the loss. */
int recover_accept_loss(struct change_run *run, bool yes, struct err *err) __attribute__((warn_unused_result));

#endif
