/* This module restores an earlier pod template. */
#ifndef CONSUL_DEPLOY_WANT_ROLLBACK_H
#define CONSUL_DEPLOY_WANT_ROLLBACK_H

#include "consul/deploy/want/wanted.h"

int deploy_want_rollback(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
	__attribute__((warn_unused_result));

#endif
