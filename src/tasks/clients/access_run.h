/* access_run.h - implements struct token_ops (consul/run/token_changes.h) on a real cluster. The functions block. */
#ifndef CONSUL_CLIENTS_ACCESS_RUN_H
#define CONSUL_CLIENTS_ACCESS_RUN_H

#include "tasks/clients/access.h"
#include "consul/run/token_changes.h"

/* Says where the token of one plan goes. The caller frees `token` with free_secret. */
struct access_target {
	struct client_secret secret;
	const cJSON *texts;   /* As for client_secret_write. */
	client_writer *write; /* Replaces the writing of the token and of the Secret. */
	void *context;
	bool is_current; /* The Secret, if any, needs no write, and an existing token's secret is not needed. */

	char *token;
	bool has_changed; /* The contents of an existing Secret have changed. */
};

/* The caller sets list.client. If its `kind` is NULL, only the record and the tokens are read, unless reads_secrets is set. */
struct access_run {
	struct client_list list; /* The last read. */
	bool reads_secrets;
	struct access_target *targets; /* Borrowed. One for each plan that is written. */
	struct err unsaved;            /* Why the record is not updated. */
};

void access_run_release(struct access_run *run);
struct token_ops access_run_ops(struct access_run *run);

#endif
