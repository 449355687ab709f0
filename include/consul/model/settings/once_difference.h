/* consul/model/settings/once_difference.h - the results of consul/model/settings/applied_once.h. Plain data. */
#ifndef CONSUL_MODEL_ONCE_DIFFERENCE_H
#define CONSUL_MODEL_ONCE_DIFFERENCE_H

#include "util/str.h"

/* The kinds of settings that Consul copies into its data once. */
enum once_kind { ONCE_CONFIG_ENTRY, ONCE_AUTOPILOT, ONCE_MESH_CA, ONCE_GOSSIP_KEY, ONCE_MANAGEMENT_TOKEN };

/* A setting whose configured value is not in force. The struct owns its strings, which are safe to print. */
struct once_difference {
	enum once_kind kind;
	char *subject;      /* "the config entry proxy-defaults/global" */
	char *place;        /* "server.json in configmap/registry" */
	struct strv values; /* One sentence for each value that differs. */
	struct strv reader; /* The arguments of the consul command that prints what is in force. May be empty. */
	bool is_absent;     /* Consul does not have the entry or token at all. */
	bool is_of_controller; /* HashiCorp's controller has written the config entry from a custom resource. */
};

struct once_differences {
	struct once_difference *items;
	size_t count;
};

void once_differences_release(struct once_differences *differences);

#endif
