/*
 * kube/rest/warning.h - parses the Warning headers in the API server's responses. Sends no requests.
 *
 * An example is `Warning: 299 - "policy/v1beta1 PodDisruptionBudget is deprecated in v1.21+"` (RFC 7234, section 5.5).
 * Kubernetes sends only code 299. One header may contain several warnings, separated by commas.
 */
#ifndef KUBE_WARNING_H
#define KUBE_WARNING_H

#include "util/str.h"

/* These constants limit the number of warnings that are kept, and the length of each warning in bytes. */
#define KUBE_WARNINGS_MAX     20
#define KUBE_WARNING_TEXT_MAX ((size_t)512)

/*
 * Adds the warnings with code 299 from a header value to the list, escaped for printing and without duplicates.
 * Malformed warnings are ignored.
 */
void kube_warning_parse(const char *value, struct strv *list);

#endif
