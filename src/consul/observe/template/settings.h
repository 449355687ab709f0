/* settings.h - reads the ConfigMaps and Secrets that contain an agent's settings. Fails only when interrupted. */
#ifndef CONSUL_OBSERVE_SETTINGS_H
#define CONSUL_OBSERVE_SETTINGS_H

#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/*
 * Lists the settings in *ret_list, which must be empty, and reads the objects that are missing from `where`. An object
 * that cannot be read makes the list incomplete, and is added to `gaps` unless that is NULL.
 */
int settings_read(struct store *store, const char *namespace_name, struct agent_volumes where, struct gaps *gaps,
		  struct setting_list *ret_list, struct err *err) __attribute__((warn_unused_result));

/* Works like settings_read for a container of a pod, and includes the extraConfig of HashiCorp's chart. */
int settings_read_of_pod(struct store *store, const struct kube_pod *pod, const struct kube_container *container,
			 struct gaps *gaps, struct setting_list *ret_list, struct err *err)
	__attribute__((warn_unused_result));

/* If `error`, which may be NULL, shows that Consul refused its configuration, calls origin_trace for the container. */
int settings_trace(struct store *store, const struct kube_pod *pod, const struct kube_container *container,
		   const char *error, struct container_quote *quote, struct err *err) __attribute__((warn_unused_result));

#endif
