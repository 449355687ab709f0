/*
 * catalog.h - `reap --services`, `--agents` and `--tokens`: reads, shows the plan, asks, reads again, and removes.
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

/* context has these options. Of change the goal does not count. ERR_FAILED: a dead entry could not be removed. */
int reap_catalog(const struct cmd_context *context, const struct change *change, struct err *err)
	__attribute__((warn_unused_result));

#endif
