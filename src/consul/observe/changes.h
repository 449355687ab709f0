/* changes.h - what has changed in the servers' pod template and in the objects that it uses, when, and by whom. Pure. */
#ifndef CONSUL_OBSERVE_CHANGES_H
#define CONSUL_OBSERVE_CHANGES_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"

/* set: the StatefulSet. revisions: a list that has its ControllerRevisions. */
void changes_take_template(const cJSON *set, const cJSON *revisions, struct cluster_state *state);

/* object: the metadata of a ConfigMap or Secret at least. kind: "configmap". */
void changes_take_object(const char *kind, const cJSON *object, struct investigation *investigation);

#endif
