/*
 * cmd/rotate.h - rotates certificates and gossip keys without restarting servers, for `rotate` and the --rotate-*
 * options of `deploy`.
 */
#ifndef CMD_ROTATE_H
#define CMD_ROTATE_H

#include <stdbool.h>

#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/key_files.h"

/* Describes what to rotate. All strings are borrowed. */
struct rotation {
	bool certificates;
	bool authority; /* Switch to a new CA or the CA in `files`, and reissue the certificates. */
	bool gossip_key;
	bool force;
	bool yes;
	bool pauses; /* Pause after the first stage of a CA rotation. */
	struct authority_files files;
	const char *key_in_use_path;
	const char *cluster_domain;
	enum change_dry_run dry_run;
};

/*
 * Finds the servers, performs the rotation while holding the Lease, and shows the servers' health. Never creates a
 * cluster.
 */
int rotate_run(const struct cmd_context *context, const struct rotation *rotation, int *ret_exit_code, struct err *err)
    __attribute__((warn_unused_result));

#endif
