/*
 * changes.h - determines what has changed in the servers' pod template and in the objects that the template uses, when
 * it changed, and who changed it. This module sends no requests.
 */
#ifndef CONSUL_OBSERVE_CHANGES_H
#define CONSUL_OBSERVE_CHANGES_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"

/*
 * Records the last change of the pod template in state. set is the StatefulSet, and revisions is a list that contains
 * its ControllerRevisions.
 */
void changes_take_template(const cJSON *set, const cJSON *revisions, struct cluster_state *state);

/*
 * Records the last change of a ConfigMap or Secret in investigation. object must contain at least the metadata. kind is
 * the object's kind in lower case, such as "configmap".
 */
void changes_take_object(const char *kind, const cJSON *object, struct investigation *investigation);

#endif
