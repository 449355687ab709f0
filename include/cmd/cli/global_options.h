/*
 * cmd/cli/global_options.h - the options that every command accepts: kubectl's standard options, and the options that
 * select and access the Consul servers.
 */
#ifndef CMD_CLI_GLOBAL_OPTIONS_H
#define CMD_CLI_GLOBAL_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/cli/environment.h"
#include "consul/model/agent_view.h"
#include "kube/config/config.h"
#include "util/option.h"

/*
 * The strings are borrowed from argv. A string is NULL if its option was not specified, except for `name`, which has a
 * default.
 */
struct global_options {
	/* These are kubectl's standard options. */
	const char *kubeconfig;
	const char *context;
	const char *cluster;
	const char *user;
	const char *namespace_name;
	const char *server;
	const char *token;
	const char *certificate_authority;
	const char *client_certificate;
	const char *client_key;
	const char *tls_server_name;
	bool insecure_skip_tls_verify;
	const char *username;
	const char *password;
	const char *as;
	const char *as_uid;
	struct strv as_groups;
	struct strv as_user_extra;
	const char *cache_dir;      /* Accepted for compatibility with kubectl, but ignored. */
	bool disable_compression;
	int64_t request_timeout_ms; /* 0 means no timeout. */
	int64_t verbosity;

	/* These options are specific to the plugin. */
	const char *name;   /* The name of the StatefulSet. The default is "consul". */
	const char *token_file; /* A file with a Consul ACL token. (`token` is for the API server.) */
	enum agent_via via; /* VIA_NONE means "auto", which tries the tunnel first. */
	int64_t timeout_ms; /* 0 means the command's default (see global_timeout_ms). */
};

#define GLOBAL_OPTIONS_INIT { 0 }

extern const struct option global_option_table[];

/*
 * Returns a workload's name without a kind prefix. For example, "statefulset.apps/consul", as kubectl prints it,
 * becomes "consul". The result is borrowed from `name`.
 */
const char *global_plain_name(const char *name);

/* Returns the value of --timeout, or `otherwise_ms` if the option was omitted or is 0. */
int64_t global_timeout_ms(const struct global_options *global, int64_t otherwise_ms);

/*
 * Fills the inputs from which kube_config_load selects the API server and the credentials. The result borrows from
 * `global` and `environment`.
 */
void global_config_inputs(const struct global_options *global, const struct cmd_environment *environment,
			  struct kube_config_inputs *ret_inputs);

#endif
