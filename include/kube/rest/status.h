/*
 * kube/rest/status.h - errors of the API server, with kubectl's messages. Pure.
 *
 * Source: apimachinery pkg/apis/meta/v1 Status, pkg/api/errors; kubectl pkg/cmd/util/helpers.go.
 */
#ifndef KUBE_STATUS_H
#define KUBE_STATUS_H

#include <stdbool.h>
#include <stddef.h>

#include "kube/config/printed_command.h"
#include "util/err.h"

/* "Bad Gateway"; NULL: no text for this status. */
const char *kube_status_text(long http_status);

/* The body, which may be NULL, as a Status, or NULL. Only its kind is checked: all fields may be missing. New. */
struct cJSON *kube_status_parse(const char *body, size_t length) __attribute__((warn_unused_result));

/*
 * Sets err from an answer whose HTTP status is not 2xx: the kind from the status code, the label "Error from server
 * (Reason)", the message from the Status object (with the causes, if it is Invalid) or, for other bodies (HTML of a
 * proxy, plain text, empty), a general one. Text from body is printable and bounded. reach, for the hint, may be NULL.
 * Returns -1.
 */
int kube_status_error(const struct connection_flags *connection, long http_status, const char *body, size_t length,
		      struct err *err) __attribute__((nonnull(5)));

/*
 * The same for a refused upgrade to path ("/api/v1/namespaces/NS/pods/POD/exec?…"). From Kubernetes 1.35 on the upgrade
 * needs the verb create, too, and the refusal names neither verb nor resource: err adds them. An answer that must come
 * from a proxy is ERR_UNREACHABLE (ERR_UNAVAILABLE for a 5xx), and the message says so.
 */
int kube_status_upgrade_error(const struct connection_flags *connection, long http_status, const char *body, size_t length,
			      const char *path, struct err *err) __attribute__((nonnull(5, 6)));

/*
 * Returns whether err is the API server's NotFound for exactly this object, for example "pods" and "web-1". Any other 404,
 * such as a proxy's error page, does not prove that the object is absent.
 */
bool kube_status_is_missing(const struct err *err, const char *plural, const char *name) __attribute__((nonnull));

/* Whether a proxy before the API server refused an upgrade, dropped its headers, or closed the connection. */
bool kube_status_is_of_proxy(const struct err *err) __attribute__((nonnull(1)));

#endif
