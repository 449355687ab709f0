/*
 * cmd/deploy.h - the options that `deploy`, `diff` and `upgrade` share. src/cmd/deploy turns them into a struct
 * deploy_run, passes it to tasks/deploy, and displays the result.
 */
#ifndef CMD_DEPLOY_H
#define CMD_DEPLOY_H

#include <stdbool.h>

#include "cmd/cmd.h"
#include "cmd/common/key_files.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/schedule.h"
#include "consul/manifest/settings.h"
#include "consul/manifest/values.h"
#include "tasks/deploy/run/run.h"
#include "util/err.h"

enum deploy_output { DEPLOY_OUTPUT_YAML, DEPLOY_OUTPUT_JSON, DEPLOY_OUTPUT_NAME };

enum deploy_show { DEPLOY_SHOW_NOTHING, DEPLOY_SHOW_STORED, DEPLOY_SHOW_ALL };

struct deploy_options {
	struct cluster_settings given;
	const char *config_path;
	struct strv values_paths;
	enum deploy_show show_values;
	enum deploy_secrets_part secrets;
	bool values_schema;
	bool yes;
	bool pause;
	const char *license_path;
	bool no_tls;
	bool no_acls;
	bool no_backups;
	struct authority_files authority;
	bool reset_acls;
	bool preflight;
	bool skip_preflight;
	bool diff;
	bool via_versions;
	bool force;
	struct undo_options undo;
	bool rollback;
	struct strv files;
	bool recursive;
	bool wait;
	bool force_conflicts;
	enum cmd_dry_run dry_run;
	enum deploy_output output;

	/* The following members are derived from the options above, or set by the command. */
	enum deploy_mode mode;
	bool is_upgrade; /* The command is `upgrade`, which never creates a cluster. */
	struct values_file file;          /* The parsed values file. This struct owns it, and other members point into it. */
	/* The snapshot schedule from the values file. Valid only if schedule.request.is_of_file is set. */
	struct schedule_options schedule;
};

#define DEPLOY_OPTION_NO_UNDO                                                                                        \
	SAVE_OPTION_NO_UNDO(struct deploy_options, undo.is_waived, "a change of the minor version")

#define DEPLOY_OPTION_PAUSE                                                                                          \
	OPTION(struct deploy_options, pause, OPTION_FLAG, "pause", .shown_default = OPTION_VARIES,                   \
	       .help = "Stop before a change of TLS or ACLs cuts off clients. If the plugin finds clients, "      \
		       "a terminal pauses by default, and a script must pass --pause or --pause=false.")

/*
 * The option tables of `deploy` and `diff` both start with the options from settings_table
 * (consul/manifest/settings.h). The two tables are filled before main starts, and do not change afterwards.
 */
#define DEPLOY_OPTIONS_MAX 64
extern struct option deploy_option_table[DEPLOY_OPTIONS_MAX], diff_option_table[DEPLOY_OPTIONS_MAX];
extern const struct option_group deploy_option_groups[];

/* Lists the sections of the values file that hold the options of other commands, such as `snapshot schedule`. */
extern const struct values_options deploy_file_options[];

/*
 * Copies the parsed options of `deploy`, merges in the keys of the values file, and sets `mode`, `file` and `schedule`.
 * Fails with ERR_USAGE if the options cannot be combined. The caller must release ret_options->file, even after a
 * failure.
 */
int deploy_options_read(const struct cmd_context *context, struct deploy_options *ret_options, struct err *err)
    __attribute__((warn_unused_result));

/*
 * Returns true for -o with --dry-run=client, which can print the objects of a new cluster even without a kubeconfig.
 * Returns false if -f is also set.
 */
bool deploy_prints_on_client(const struct deploy_options *options);

/* Runs the operation that `options` describes on the StatefulSet `set_name`. Must not be called for DEPLOY_SCHEMA. */
int deploy_run(const struct cmd_context *context, const struct deploy_options *options, const char *set_name,
               int *ret_exit_code, struct err *err) __attribute__((warn_unused_result));

#endif
