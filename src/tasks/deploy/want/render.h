/* This module renders the objects of a deploy. */
#ifndef CONSUL_DEPLOY_WANT_RENDER_H
#define CONSUL_DEPLOY_WANT_RENDER_H

#include "tasks/deploy/want/wanted.h"

/*
 * Renders the objects, and preserves the fields that users and other tools have set in them (consul/manifest/merge.h).
 * Such a field is added to `losses` if it is overwritten. It is added to `kept` if it is preserved and differs from the
 * rendered value.
 *
 * If Consul has renamed a setting, the configuration keeps the old name, so that the new name alone does not restart
 * the servers. The new name is used once the pod template changes for another reason.
 */
void deploy_render(const struct deploy_request *request, const struct deploy_existing *existing,
		   struct manifest_settings settings, struct deploy_objects *ret, struct strv *losses, struct strv *kept);

#endif
