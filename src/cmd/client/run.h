/*
 * run.h - what the kinds of `client` share. They work on any cluster, and change none of its Kubernetes objects. What the
 * user is to apply goes to standard output, from a file in texts/ (util/template.h); all else to standard error.
 */
#ifndef CMD_CLIENT_RUN_H
#define CMD_CLIENT_RUN_H

#include "cmd/cli/manual.h"
#include "cmd/common/address_format.h"
#include "cmd/common/change.h"
#include "cmd/common/key_files.h"
#include "consul/agent/acl_rights.h"
#include "consul/security/client_secret.h"

enum client_through { THROUGH_AUTO, THROUGH_AGENT, THROUGH_SERVERS };

struct client_options {
	const char *namespace_name;
	struct authority_files authority;
	int format;
	enum client_through through;
	enum address_format address_format;
	struct strv policies;
	struct strv key_prefixes;
	bool keeps_registrations;
	bool has_host_port;
	bool remove;
	bool overwrite;
	enum change_dry_run dry_run;
};

#define CLIENT_OPTION(...) OPTION(struct client_options, __VA_ARGS__)
#define CLIENT_OPTION_DRY_RUN                                                                                          \
	CLIENT_OPTION(dry_run, OPTION_CHOICE, "dry-run", .choices = change_dry_run_choices, .default_text = "none",    \
	              .bare_text = "client",                                                                           \
	              .help = "Must be \"none\" or \"client\". With client (or no value), print the usual output "     \
	                      "but change nothing. Write permissions are not checked.")

struct client_run {
	const struct cmd_context *context;
	const struct client_options *options; /* client_open sets it to the options of context, if it is NULL */
	struct consul_cluster *cluster;
	struct cluster_state state;
	const struct self *self;  /* of the leader */
	struct acl_caller caller; /* the same */
	struct progress progress;
	struct client_secret secret; /* a kind sets what is its own */
	int64_t port; /* of the HTTP API, for other pods */
	char *token; /* secret; that of the Secret, once it is written */
	cJSON *values; /* for the texts */
};

/* Finds the leader: ERR_UNAVAILABLE. run starts with context, and is released in any case. */
int client_open(struct client_run *run, struct err *err) __attribute__((warn_unused_result));
void client_release(struct client_run *run);

/*
 * If the servers have HTTPS: adds their authority to texts as "ca.crt", and "tls" and "server_name" to the values. ERR_REFUSED:
 * they want a client certificate.
 */
int client_add_authority(struct client_run *run, cJSON *texts, struct err *err) __attribute__((warn_unused_result));

/* Says what a token may do: rights, unless the ACLs allow more. */
void client_tell_rights(const struct client_run *run, const char *rights);

/* The same for run->token, if Consul grants it all these rights; else what it denies, or that this was not checked. */
int client_check_rights(const struct client_run *run, const char *sentence, struct acl_right *rights, size_t count,
			struct err *err) __attribute__((warn_unused_result));

/* The name of another object of HashiCorp's chart: "consul-dns" for the suffix "-dns". New string. */
char *client_chart_name(const struct client_run *run, const char *suffix) __attribute__((warn_unused_result));

/*
 * app_address.c: chooses between the servers and the client agents, and adds the variables for that to texts, and to the
 * values. Prints the address, and adds to advice what the user should know about it.
 */
int client_add_address(struct client_run *run, cJSON *texts, struct strv *advice, struct err *err)
	__attribute__((warn_unused_result));

/* app_network.c: warns if NetworkPolicies deny the way that client_add_address has chosen. Fails only when interrupted. */
int client_check_network(const struct client_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
