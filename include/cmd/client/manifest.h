/* cmd/client/manifest.h - implements `client agent`, `client dataplane` and `client helm`. */
#ifndef CMD_CLIENT_MANIFEST_H
#define CMD_CLIENT_MANIFEST_H

#include "cmd/common/connect.h"
#include "cmd/common/key_files.h"
#include "tasks/clients/manifests.h"

extern const char *const client_manifest_kinds[]; /* Indexed by enum clients_kind. */

struct client_manifest {
	enum clients_kind kind;
	struct agent_choices choices;
	struct authority_files authority;
	bool dry_run;
};

/* Creates the Secret that the client needs, and prints the client's YAML. */
int client_print_manifest(const struct cmd_context *context, const struct client_manifest *manifest, struct err *err)
	__attribute__((warn_unused_result));

#endif
