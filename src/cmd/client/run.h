/*
 * run.h - contains the code that the subcommands of `client` share.
 *
 * The subcommands work on any Consul cluster, and do not modify that cluster's own Kubernetes objects. Manifests and
 * settings that the user must apply are generated from the templates in texts/ (see util/template.h), and are printed
 * on standard output. `client machine` also prints its result on standard output. All other messages go to standard
 * error.
 */
#ifndef CMD_CLIENT_RUN_H
#define CMD_CLIENT_RUN_H

#include "cmd/cli/manual.h"
#include "cmd/common/address_format.h"
#include "cmd/common/change.h"
#include "cmd/common/key_files.h"
#include "tasks/clients/app_address.h"
#include "tasks/clients/rights.h"

struct client_options {
	const char *namespace_name;
	struct authority_files authority;
	int format;
	enum client_through through;
	enum address_format address_format;
	struct grants grants;
	const char *expires;
	bool keeps_registrations;
	bool has_host_port;
	bool remove;
	bool yes;
	bool overwrite;
	enum cmd_format detail;
	enum change_dry_run dry_run;
};

#define CLIENT_OPTION(...) OPTION(struct client_options, __VA_ARGS__)
#define CLIENT_OPTION_DRY_RUN                                                                                          \
	CLIENT_OPTION(dry_run, OPTION_CHOICE, "dry-run", .choices = change_dry_run_choices, .default_text = "none",    \
	              .bare_text = "client",                                                                           \
	              .help = "Must be \"none\" or \"client\". With client (or no value), print the usual output "     \
	                      "but change nothing. Write permissions are not checked.")

#define CLIENT_OPTIONS_GRANTS                                                                                          \
	CLIENT_OPTION(grants.of[GRANT_READ], OPTION_LIST, "read-prefix", .value_name = "PREFIX",                       \
	              .help = "Allow the token to read the keys with this prefix, such as web/. Can be repeated."),    \
	CLIENT_OPTION(grants.of[GRANT_WRITE], OPTION_LIST, "write-prefix", .value_name = "PREFIX",                     \
	              .help = "Allow the token to read, write and delete the keys with this prefix. Can be repeated."),\
	CLIENT_OPTION(grants.of[GRANT_LOCK], OPTION_LIST, "key-prefix", .value_name = "PREFIX",                        \
	              .help = "Like --write-prefix, but also allow locks. This gives control of all sessions, and "    \
	                      "read access to the agents. Can be repeated."),                                          \
	CLIENT_OPTION(grants.of[GRANT_POLICY], OPTION_LIST, "policy", .value_name = "NAME",                            \
	              .help = "Attach this existing ACL policy to the token. Can be repeated."),                      \
	CLIENT_OPTION(yes, OPTION_FLAG, "yes", .letter = 'y',                                                          \
	              .help = "Do not ask for confirmation before the client loses a permission that the options omit.")

struct client_run {
	const struct cmd_context *context;
	const struct client_options *options; /* If NULL, client_open sets this to the options of `context`. */
	struct client_session session;
	cJSON *values; /* The values for the placeholders in the templates. */
};

/*
 * Connects to the cluster, finds the leader, and initializes `run`. Fails with ERR_UNAVAILABLE if no leader responds.
 * The caller must set run->context first, and must call client_release even after a failure.
 */
int client_open(struct client_run *run, struct err *err) __attribute__((warn_unused_result));
void client_release(struct client_run *run);

/* Fails with ERR_USAGE if the value of --to-namespace is invalid. */
int client_check_namespace(const char *name, struct err *err) __attribute__((warn_unused_result));

/* Calls client_session_give with the real user. */
int client_give(struct client_run *run, const struct grants *given, const cJSON *texts, bool *ret_changed, struct err *err)
	__attribute__((warn_unused_result));

/* If the servers use HTTPS, adds "tls" and "server_name" to run->values. The endpoint's CA must have been read. */
void client_add_tls_values(struct client_run *run);

/* Checks the options of `client app` and `client token`. `noun` says what the name stands for, such as "service". */
int client_check_options(const struct client_options *options, const char *noun, const char *name, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Calls app_address_choose. Returns the entries of the application's Secret as a new object, and adds to run->values.
 * Prints the address, and adds notes about it for the user to `advice`. Defined in app_address.c.
 */
int client_add_address(struct client_run *run, cJSON **ret_texts, struct strv *advice, struct err *err)
	__attribute__((warn_unused_result));

#endif
