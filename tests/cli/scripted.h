/* scripted.h - servers and responses that the scripted clusters of several test files have in common. */
#ifndef CLI_SCRIPTED_H
#define CLI_SCRIPTED_H

#include <cjson/cJSON.h>

#include "support/cluster.h"

/* A server for which health has no finding, because it also sets leave_on_terminate. */
#define WELL                   { .leaves_on_term = true }
#define WELL_VERSION(version_) { .version = (version_), .leaves_on_term = true }

static const struct cluster_server well = WELL, down = { .agent = AGENT_DOWN };
static const struct cluster_server three_well[] = { WELL, WELL, WELL };

/* Error responses of the API server, as values for a route's answer. */
#define UNAUTHORIZED       { .status = 401, .body = STATUS_FAILURE(401, "Unauthorized", "Unauthorized") }
#define FORBIDDEN(message) { .status = 403, .body = STATUS_FAILURE(403, "Forbidden", message) }

/* A snapshot that a real Consul saved. */
#define ARCHIVE "tests/unit/consul/fixtures/1.8.7/snapshot.tgz"

/* Makes json the body of the response. The caller keeps json. */
void scripted_answer(struct http_answer *answer, const cJSON *json);

/* A route's make function that responds with status 201 and the object of the request. */
void scripted_echo(void *context, const struct apiserver_request *request, struct http_answer *answer);

#endif
