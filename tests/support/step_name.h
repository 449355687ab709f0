/* The kind of a step as tests and traces print it. */
#ifndef TESTS_SUPPORT_STEP_NAME_H
#define TESTS_SUPPORT_STEP_NAME_H

#include "consul/plan/plan.h"

static inline const char *step_kind_name(enum step_kind kind)
{
	static const char *const names[] = {
		[STEP_REPLICAS] = "replicas",     [STEP_TRANSFER_LEADER] = "transfer-leader",
		[STEP_LEAVE] = "leave",           [STEP_FORCE_LEAVE] = "force-leave",
		[STEP_PRUNE] = "prune",           [STEP_REMOVE_PEER] = "remove-peer",
		[STEP_MIN_QUORUM] = "min-quorum", [STEP_DELETE_CLAIM] = "delete-claim",
		[STEP_EXPECT] = "expect",         [STEP_JOIN] = "join",
		[STEP_REGISTER] = "register",
		[STEP_RESTART] = "restart",
	};

	return names[kind];
}

#endif
