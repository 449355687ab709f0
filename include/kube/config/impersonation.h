/*
 * kube/config/impersonation.h - builds the headers for kubectl's --as, --as-uid, --as-group and --as-user-extra flags.
 * Sends no requests.
 *
 * Source: client-go transport/round_trippers.go (header names and how keys are escaped).
 */
#ifndef KUBE_IMPERSONATION_H
#define KUBE_IMPERSONATION_H

#include "util/err.h"
#include "util/str.h"

/* This is the maximum combined number of groups and extra values. */
#define IMPERSONATION_MAX ((size_t)64)

/* This struct describes the user to impersonate, and owns its strings. If user is NULL, impersonation is disabled. */
struct impersonation {
	char *user;
	char *uid;
	struct strv groups;
	struct strv extra_keys;         /* One key for each element of extra_values. Keys may repeat. */
	struct strv extra_values;
};

#define IMPERSONATION_INIT { 0 }

void impersonation_release(struct impersonation *as);

/*
 * Appends the header lines, for example "Impersonate-User: joe". Fails with ERR_CONFIG if a value cannot be sent in a
 * header.
 */
int impersonation_headers(const struct impersonation *as, struct strv *lines, struct err *err)
	__attribute__((warn_unused_result));

#endif
