/*
 * tasks/deploy/want/open_access.h - decides what a deploy records about servers that accept writes without a token
 * (consul/model/open_access.h), and when their gossip key must be replaced. Pure.
 */
#ifndef TASKS_DEPLOY_WANT_OPEN_ACCESS_H
#define TASKS_DEPLOY_WANT_OPEN_ACCESS_H

#include "tasks/deploy/want/wanted.h"

/* Returns whether the request asks for the mode `acls`, and the cluster has not recorded that choice yet. */
bool deploy_makes_access_choice(const struct deploy_request *request, const struct deploy_existing *existing,
				enum manifest_acls acls);

/* Returns whether a cluster that gets the mode `acls` has a gossip key that anyone could read, and that "deny" will protect. */
bool deploy_must_replace_key(const struct deploy_existing *existing, enum manifest_acls acls);

/* Sets or removes both annotations in the StatefulSet `set`, which is to be applied with the mode `acls`. */
void deploy_record_access(const struct deploy_request *request, const struct deploy_existing *existing,
			  enum manifest_acls acls, cJSON *set);

#endif
