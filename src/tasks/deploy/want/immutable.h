/* This module refuses the changes that a deploy never makes. Its functions fail with ERR_REFUSED and a hint. */
#ifndef CONSUL_DEPLOY_WANT_IMMUTABLE_H
#define CONSUL_DEPLOY_WANT_IMMUTABLE_H

#include "tasks/deploy/want/wanted.h"

/* Checks that the request does not change a setting that deploy cannot change, such as the datacenter. */
int deploy_check_existing(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Checks that no object belongs to another tool or cluster, and that no Service changes its address. ServiceAccounts
 * and Secrets are not checked.
 */
int deploy_check_objects(const struct deploy_request *request, const struct apply_list *objects, struct err *err)
	__attribute__((warn_unused_result));

/* Checks that Consul Enterprise has a license. */
int deploy_check_license(const struct deploy_existing *existing, const struct manifest_settings *settings, struct err *err)
	__attribute__((warn_unused_result));

#endif
