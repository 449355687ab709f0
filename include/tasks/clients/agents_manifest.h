/*
 * tasks/clients/agents_manifest.h - chooses the manifest that `client agent` prints, based on the user's options, the
 * agents that are already running, and the pods that the namespace admits.
 *
 * The module uses the RBAC permission get on daemonsets, and the permissions listed in kube/objects/dry_run_pod.h. All
 * of them are optional.
 */
#ifndef TASKS_CLIENTS_AGENTS_MANIFEST_H
#define TASKS_CLIENTS_AGENTS_MANIFEST_H

#include "consul/manifest/manifest.h"
#include "consul/run/progress.h"
#include "kube/rest/batch.h"

/* With AGENT_CHOICE_AUTO, existing agents keep their setting. */
enum agent_choice { AGENT_CHOICE_AUTO, AGENT_CHOICE_YES, AGENT_CHOICE_NO };

struct agent_choices {
	/*
	 * Whether to keep registrations on a hostPath volume. By default, new agents do so if the namespace admits such
	 * a volume.
	 */
	enum agent_choice keep_registrations;
	enum agent_choice host_port;          /* New agents have no host port by default. */
};

/*
 * Returns the YAML manifest of the client agents for the servers in the StatefulSet `set`. Notes about the manifest's
 * effects on applications are sent to `progress`. Fails with ERR_REFUSED if the namespace does not admit a feature that
 * the user has requested. The function blocks, and changes nothing.
 */
int agents_manifest_text(struct kube_batch *batch, const struct manifest_settings *settings, const cJSON *set,
			 struct agent_choices choices, const struct progress *progress, char **ret_text, struct err *err)
	__attribute__((warn_unused_result));

/* Works like agents_manifest_text, but returns the objects as a new array, and says nothing about applying them. */
int agents_manifest_objects(struct kube_batch *batch, const struct manifest_settings *settings, const cJSON *set,
			    struct agent_choices choices, const struct progress *progress, cJSON **ret_objects,
			    struct err *err) __attribute__((warn_unused_result));

#endif
