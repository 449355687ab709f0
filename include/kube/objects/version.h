/* kube/objects/version.h - reads the response to GET /version. Sends no requests. */
#ifndef KUBE_OBJECTS_VERSION_H
#define KUBE_OBJECTS_VERSION_H

#include <stdint.h>

#include <cjson/cJSON.h>

/* Returns the API server's minor version, which is reported as "20" or "20+", or 0 if it is unknown. */
int64_t kube_minor_version(const cJSON *version);

#endif
