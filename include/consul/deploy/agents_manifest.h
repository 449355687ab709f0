/*
 * consul/deploy/agents_manifest.h - chooses the manifest that `client agent` prints, from the user's options, the agents that
 * already run, and what the namespace admits.
 *
 * RBAC: get on daemonsets, and the permissions of kube/objects/dry_run_pod.h. All are optional.
 */
#ifndef CONSUL_DEPLOY_AGENTS_MANIFEST_H
#define CONSUL_DEPLOY_AGENTS_MANIFEST_H

#include "consul/manifest/manifest.h"
#include "consul/run/progress.h"
#include "kube/rest/batch.h"

/* With AGENT_CHOICE_AUTO, existing agents keep their setting. */
enum agent_choice { AGENT_CHOICE_AUTO, AGENT_CHOICE_YES, AGENT_CHOICE_NO };

struct agent_choices {
	enum agent_choice keep_registrations; /* new agents get the volume by default, if such a pod is admitted */
	enum agent_choice host_port;          /* new agents have no host port by default */
};

/*
 * Returns the YAML for the agents of the servers in set, and tells progress what applying it means for applications. Fails with
 * ERR_REFUSED if the namespace does not admit a feature that the user has requested. Blocks, and changes nothing.
 */
int agents_manifest_text(struct kube_batch *batch, const struct manifest_settings *settings, const cJSON *set,
			 struct agent_choices choices, const struct progress *progress, char **ret_text, struct err *err)
	__attribute__((warn_unused_result));

#endif
