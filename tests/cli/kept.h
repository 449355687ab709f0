/*
 * kept.h - an API server that keeps what it is given: the answer to each write, and to each GET of it from then on. What is
 * deployed to it can be deployed to once more.
 */
#ifndef CLI_KEPT_H
#define CLI_KEPT_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

#include "support/apiserver.h"
#include "util/mem.h"

#define CORE       "/api/v1/namespaces/consul/"
#define SET_PATH   "/apis/apps/v1/namespaces/consul/statefulsets/consul"
#define LEASE_PATH "/apis/coordination.k8s.io/v1/namespaces/consul/leases/consul-kubectl-consul"

struct kept {
	cJSON *objects; /* path -> object */
	int version;    /* grows with each write that is kept */
	bool lists;     /* set before kept_start: it answers with kept_answer_list, and objects get a uid */
	bool merges;    /* a merge patch changes its object, and does not replace it */
	/* The next write to a path that contains this text takes longer than the Lease's renewal interval. */
	const char *slow_path;
	bool is_lost; /* Another user takes the Lease over during that slow write. */
	/* Set before kept_start: answers in the place of kept_answer; NULL: none. */
	void (*answer)(void *context, const struct apiserver_request *request, struct http_answer *answer);
	struct apiserver_route routes[2]; /* for another server that has these objects, too */
	struct apiserver *server;
	char *kubeconfig;
};

/* With the empty namespace "consul". kept begins as zeros. */
void kept_start(struct kept *kept);
void kept_end(struct kept *kept);
#define _cleanup_kept_ _cleanup_(kept_end)

/* The answer to any request, context is the struct kept: for routes that do more. */
void kept_answer(void *context, const struct apiserver_request *request, struct http_answer *answer);

/* The same, and it lists pods, claims and budgets, and other objects by their labels. */
void kept_answer_list(void *context, const struct apiserver_request *request, struct http_answer *answer);

/* How many PATCHes were no dry run. */
size_t kept_patches(const struct kept *kept);

/* Stores a Secret of the namespace "consul" with these keys, each left out if NULL. metadata is taken over. */
void kept_put_tls(struct kept *kept, const char *name, cJSON *metadata, const struct pki_pair *pair, const char *authority);

/* All objects but the Lease, as text: equal if nothing was changed. New string. */
char *kept_text(const struct kept *kept);

/* Returns the value of a key of the Secret at path, as a new string. The key must exist. */
char *kept_secret_text(const struct kept *kept, const char *path, const char *key);

/* Runs the program with input on standard input, and expects its exit code and text. Returns its output, a new string. */
char *kept_output(const char *kubeconfig, const char *const *words, const char *input, int exit_code, const char *text);
void kept_expect(const char *kubeconfig, const char *const *words, const char *input, int exit_code, const char *text);

#endif
