/* cmd/rotate.h - new certificates and gossip keys without a restart: `rotate`, and the --rotate-* options of `deploy`. */
#ifndef CMD_ROTATE_H
#define CMD_ROTATE_H

#include <stdbool.h>

#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/key_files.h"

/* Borrowed. */
struct rotation {
	bool certificates;
	bool authority; /* a new one, or that of files; and certificates by it */
	bool gossip_key;
	bool force;
	bool pauses; /* after the first step of a change of the authority */
	struct authority_files files;
	const char *key_in_use_path;
	const char *cluster_domain;
	enum change_dry_run dry_run;
};

/* Finds the servers, rotates with the Lease held, and shows their health. Never creates a cluster. */
int rotate_run(const struct cmd_context *context, const struct rotation *rotation, int *ret_exit_code, struct err *err)
    __attribute__((warn_unused_result));

#endif
