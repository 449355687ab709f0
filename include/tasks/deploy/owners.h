/*
 * tasks/deploy/owners.h - handles servers that another tool manages, such as Helm, Argo CD or Flux
 * (consul/model/owners/owner.h), for `deploy` and `upgrade`.
 */
#ifndef TASKS_DEPLOY_OWNERS_H
#define TASKS_DEPLOY_OWNERS_H

#include "tasks/deploy/run/run.h"

/*
 * If `deploy` created the cluster and the cluster now has an owner, fills *ret_owner, which must be zero-initialized.
 *
 * If `deploy` is about to create a cluster that the user has not named, and the namespace already has servers with an
 * owner, the user probably meant those servers. In that case, prints a warning, and sets
 * run->request.is_second_cluster. Blocks for one request.
 */
int deploy_find_owner(struct deploy_run *run, bool is_named, struct owner *ret_owner, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the image of the servers' pods, or NULL if there are no pods. The result is borrowed. */
const char *deploy_present_image(const struct cluster_state *state);

/* Prints the warnings of upgrade_warnings. */
void deploy_warn_of_upgrade(const struct progress *progress, const struct upgrade *upgrade);

/* Adds the instructions for upgrading with the tool that owns the servers. */
void deploy_list_owners_way(const struct cluster_state *state, const struct upgrade *upgrade, struct strv *lines);

/*
 * Refuses to upgrade or roll back servers that `deploy` did not create, with the instructions for their owner as the
 * hint. Only the members given.image, rollback and forces_image of the request are used. Always returns -1.
 */
int deploy_refuse_owned(struct consul_cluster *cluster, const struct cluster_state *state,
			const struct deploy_request *request, const struct progress *progress, struct err *err);

#endif
