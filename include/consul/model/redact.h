/*
 * consul/model/redact.h - takes secrets out of objects, answers and logs. Pure.
 *
 * Step one, for all objects and answers: where users may write anything (variables, commands, annotations, Consul's
 * configuration), a value stays only if it is known to be harmless, by its form or its name. The redactor remembers the
 * others. Step two, for all that is written: secrets that it knows are hidden everywhere, and all that has the form of one.
 */
#ifndef CONSUL_REPORT_REDACT_H
#define CONSUL_REPORT_REDACT_H

#include <cjson/cJSON.h>

#include "util/str.h"

#define HIDDEN "<hidden>"

/* Empty when zeroed. */
struct redactor {
	struct strv secrets;
	struct strv names;   /* of objects and nodes: neither they nor parts of them are secrets */
	struct strv ids;     /* UUIDs of objects and nodes */
	struct strv unknown; /* other UUIDs, which may be tokens; their places here number them */
};

/* Wipes the secrets. */
void redactor_release(struct redactor *redactor);

/* Each may be NULL. A secret of a few characters is found only by its place. */
void redactor_add_secret(struct redactor *redactor, const char *secret);
void redactor_add_name(struct redactor *redactor, const char *name);
void redactor_add_id(struct redactor *redactor, const char *id);

/* Remembers the values of a Kubernetes Secret. */
void redactor_read_secret(struct redactor *redactor, const cJSON *secret);

/* Step one for a Kubernetes object, and for an answer of Consul's HTTP API. */
void redact_in_object(struct redactor *redactor, cJSON *object);
void redact_in_answer(struct redactor *redactor, cJSON *answer);

/* Step two. The result is a new string of at most three times the length. An unknown UUID becomes "<id-N>". */
char *redact_in_text(struct redactor *redactor, const char *text) __attribute__((warn_unused_result));

/* Another's text as it may be quoted: step two, on one line, without control characters, and cut. A new string. */
char *redact_quote(const char *text) __attribute__((warn_unused_result));

/* redact_in_text for all keys and strings. */
void redact_in_strings(struct redactor *redactor, cJSON *json);

#endif
