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
#include "consul/agent/acl_rights.h"
#include "tasks/clients/access.h"
#include "tasks/clients/secret_texts.h"

enum client_through { THROUGH_AUTO, THROUGH_AGENT, THROUGH_SERVERS };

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
	bool may_lack_servers; /* client_open also succeeds after `uninstall`. It then sets no_servers, and leaves self NULL. */
	struct err no_servers;
	struct grants grants; /* The options that the client has. */
	struct consul_cluster *cluster;
	struct cluster_state state;
	const struct self *self;  /* The leader's settings. */
	struct acl_caller caller; /* Sends ACL requests to the leader. */
	struct progress progress;
	/* The Secret for the client. Before writing it, a subcommand sets its kind, name, token key and grant. */
	struct client_secret secret;
	struct client_endpoint endpoint;
	char *token; /* The token in the written Secret, or a machine's token. Never log it. */
	char *user;
	char *secret_name; /* Owns the string in secret.name. */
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

/*
 * Calls client_access_give for run->secret, and sets run->grants and run->token. `given` and `texts` may be NULL. So may
 * ret_changed, which tells whether an existing Secret has changed.
 */
int client_give(struct client_run *run, const struct grants *given, const cJSON *texts, bool *ret_changed, struct err *err)
	__attribute__((warn_unused_result));

/* Calls client_endpoint_read_ca. If the servers use HTTPS, adds "tls" and "server_name" to run->values. */
int client_read_ca(struct client_run *run, struct err *err) __attribute__((warn_unused_result));

/*
 * Prints `rights`, a sentence that describes a token's permissions. If ACLs are disabled, prints a notice about that
 * instead. If the default ACL policy is "allow", adds that the permissions apply only once the policy is "deny".
 */
void client_tell_rights(const struct client_run *run, const char *rights);

/*
 * Checks whether Consul grants all `rights` to run->token. `sentence` describes these rights to the user, and is
 * printed with client_tell_rights if all are granted. Otherwise, the function warns about each denied permission. If
 * the check is not possible, it prints `sentence` with a note that the rights were not checked. Fails only when
 * interrupted.
 */
int client_check_rights(const struct client_run *run, const char *sentence, struct acl_right *rights, size_t count,
			struct err *err) __attribute__((warn_unused_result));

/* These functions are defined in grants.c. `noun` says what the name stands for, such as "service". */
int client_check_options(const struct client_options *options, const char *noun, const char *name, struct err *err)
	__attribute__((warn_unused_result));
int client_check_read_only(const struct client_run *run, struct err *err) __attribute__((warn_unused_result));
int client_tell_grants(const struct client_run *run, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns the name that HashiCorp's Helm chart gives to the object with this suffix, as a new string. For example, the
 * StatefulSet "consul-server" and the suffix "-dns" result in "consul-dns".
 */
char *client_chart_name(const struct client_run *run, const char *suffix) __attribute__((warn_unused_result));

/*
 * Chooses whether the application connects to the servers or to the client agents. Returns the entries of its Secret as a
 * new object, and adds to run->values. Prints the address, and adds notes about it for the user to `advice`. Defined in
 * app_address.c.
 */
int client_add_address(struct client_run *run, cJSON **ret_texts, struct strv *advice, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Warns if NetworkPolicies block traffic to the address that client_add_address has chosen. Fails only when
 * interrupted. Defined in app_network.c.
 */
int client_check_network(const struct client_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
