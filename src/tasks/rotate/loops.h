/* loops.h - observes and performs the steps of each kind of rotation, for execute.c. The functions block. */
#ifndef CONSUL_ROTATION_LOOPS_H
#define CONSUL_ROTATION_LOOPS_H

#include "tasks/rotate/execute.h"

/* Fills observed->tls and observed->is_settled. `request` selects the Secrets. */
int certificates_observe(const struct rotation_ops *ops, const struct renew_request *request,
			 struct rotation_observed *observed, struct err *err) __attribute__((warn_unused_result));

/* Servers reload one at a time, and the run stops if a server does not present the new certificate. */
int certificates_rotate(const struct rotation_ops *ops, struct rotation_round *round, struct err *err)
	__attribute__((warn_unused_result));

/* Fills observed->gossip. */
int gossip_key_observe(const struct rotation_ops *ops, struct rotation_observed *observed, struct err *err)
	__attribute__((warn_unused_result));

int gossip_key_rotate(const struct rotation_ops *ops, struct rotation_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
