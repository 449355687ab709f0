/*
 * consul/manifest/ui_service.h - renders the Service and the Ingress NAME-ui for the key "ui" of the values file. Pure.
 *
 * Consul serves its web UI and its HTTP API on one port. The Service has only that port, so it exposes neither DNS nor
 * gRPC.
 */
#ifndef CONSUL_MANIFEST_UI_SERVICE_H
#define CONSUL_MANIFEST_UI_SERVICE_H

#include "consul/manifest/manifest.h"
#include "consul/manifest/values_fields.h"

#define VALUES_UI "ui"
#define UI_SUFFIX "-ui"

extern const struct values_field values_ui[];

/* Appends the Service and the Ingress to the array objects, if settings->values requests them. */
void ui_service_add(const struct manifest_settings *settings, cJSON *objects);

/*
 * Adds a problem for each invalid port, host or name under "ui". The caller must already have checked the types of the
 * values.
 */
void ui_service_check(const cJSON *values, struct strv *problems);

#endif
