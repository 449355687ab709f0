/*
 * This module gives the Services of an existing cluster their own selectors (consul/manifest/service_selector.h), if
 * that leaves each Service with the same endpoints.
 */
#ifndef CONSUL_DEPLOY_WANT_SELECTORS_H
#define CONSUL_DEPLOY_WANT_SELECTORS_H

#include "tasks/deploy/want/wanted.h"

/*
 * Prepares a rendered Service for the merge (consul/manifest/merge.h), by setting the selector in service->json and in
 * `before`, which may be NULL. The Service gets the StatefulSet's selector if a server pod may lack a label that the
 * Service would otherwise require. A selector that a user or another tool has set is kept.
 */
void selectors_choose(const struct deploy_request *request, const struct deploy_existing *existing,
                      struct apply_object *service, cJSON *before);

/*
 * Exempts the headless Service from being sent if it does not change, and other Services are about to give up its
 * selector. A policy that demands unique selectors would deny even a dry run of that Service until they have done so.
 */
void selectors_spare_headless(const char *name, struct apply_list *objects);

#endif
