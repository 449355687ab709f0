/* This file lists all commands. Dispatch, help, completion and the man page use this list. */
#include "cmd/cmd.h"

/* The commands are listed in the order in which the help overview shows them. */
/* clang-format off */
#define COMMANDS(each) \
	each(deploy) each(health) each(scale) each(reap) \
	each(diff) each(top) each(failover) each(recover) each(restart) each(replace) \
	each(upgrade) each(rotate) each(uninstall) \
	each(client) each(client_app) each(client_token) each(client_list) each(client_dns) each(client_prometheus) \
	each(client_agent) each(client_machine) each(client_dataplane) each(client_helm) each(client_peer) \
	each(ui) each(exec) each(shell) each(logs) each(history) each(report) \
	each(snapshot) each(snapshot_save) each(snapshot_inspect) each(snapshot_verify) each(snapshot_restore) \
	each(snapshot_schedule) each(snapshot_list) each(snapshot_fetch) each(snapshot_get) \
	each(explain) each(version) each(completion) each(options) each(help)
/* clang-format on */

#define DECLARE(name) extern const struct command cmd_##name;
#define ADDRESS(name) &cmd_##name,

COMMANDS(DECLARE)

const struct command *const cmd_commands[] = { COMMANDS(ADDRESS) NULL };

const char cmd_description[] = "Run Consul servers on Kubernetes without losing quorum. Deploy, upgrade and scale the "
                               "servers, check their health, and diagnose and repair problems.";
