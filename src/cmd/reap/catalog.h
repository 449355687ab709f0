/*
 * catalog.h - implements `reap --services`, `--agents` and `--tokens`. The command reads the entries, shows the plan,
 * asks for confirmation, reads the entries again, and removes the dead ones.
 */
#ifndef CMD_REAP_CATALOG_H
#define CMD_REAP_CATALOG_H

#include "cmd/common/change.h"
#include "consul/model/catalog/judge.h"

enum reap_output { REAP_OUTPUT_TABLE, REAP_OUTPUT_WIDE, REAP_OUTPUT_JSON };

struct reap_options {
	bool yes;
	bool prune;
	bool services, agents, tokens;
	struct user_word word;
	const char *snapshot_path;
	enum reap_output output;
	enum change_dry_run dry_run;
};

/*
 * Removes the entries left by dead pods. context->options must be a struct reap_options. change->goal is ignored. Fails
 * with ERR_FAILED if a dead entry could not be removed.
 */
int reap_catalog(const struct cmd_context *context, const struct change *change, struct err *err)
	__attribute__((warn_unused_result));

#endif
