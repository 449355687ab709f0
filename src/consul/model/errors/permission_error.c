#include "consul/model/errors/permission_error.h"

#include <string.h>

#include "consul/model/access.h"
#include "util/mem.h"
#include "util/str.h"

bool permission_error_is_acl(const struct err *err)
{
	return err->kind == ERR_FORBIDDEN &&
	       (err_with_cause(err, ERR_CAUSE_ACL) ||
	        str_has_any_nocase(err->message, WORDS("Permission denied", "ACL not found")));
}

bool permission_error_is_in_output(const char *text)
{
	return strstr(text, "Permission denied") || strstr(text, "ACL not found") || strstr(text, " 403 ");
}

const struct err *permission_error_first(const struct agent_view *view)
{
	const struct err *const planes[] = { &view->self_err, &view->members_err, &view->peers_err };

	for (size_t i = 0; i < ARRAY_SIZE(planes); i++)
		if (permission_error_is_acl(planes[i]))
			return planes[i];
	return NULL;
}

/* Returns a message if RBAC forbids both port forwarding and exec. Returns NULL for any other failure. */
static char *forbidden_words(const struct err *err)
{
	_cleanup_free_ char *user = permission_error_user(err),
	                    *forward = permission_error_right(err, "pods/portforward"),
	                    *exec = permission_error_right(err, "pods/exec");

	if (!user || !strchr(forward, ' ') || !strchr(exec, ' '))
		return NULL;
	return xasprintf("user \"%s\" has neither %s nor %s", user, forward, exec);
}

char *permission_error_message(const struct err *err)
{
	char *forbidden = forbidden_words(err);

	if (forbidden)
		return forbidden;
	if (err->parts && err->parts[PART_TUNNEL].cause == ERR_CAUSE_ACL)
		return xstrdup(err->parts[PART_TUNNEL].message);
	return xstrdup(err->message);
}

bool permission_error_was_bypassed(const struct agent_view *view)
{
	return view->self_known && view->peers_source == PEERS_SELF && permission_error_is_acl(&view->peers_err) &&
	       access_is_unknown_token(view->peers_err.message);
}

char *permission_error_user(const struct err *err)
{
	const char *name = err->message ? strstr(err->message, "User \"") : NULL;
	size_t length = name ? strcspn(name + 6, "\"") : 0;

	return length > 0 ? xstrndup(name + 6, length) : NULL;
}

/* The verb is taken from a message such as '… cannot get resource "pods/exec" …'. */
char *permission_error_right(const struct err *err, const char *resource)
{
	static const char cannot[] = " cannot ";
	_cleanup_free_ char *object = xasprintf(" resource \"%s\"", resource);

	for (const char *at = err->message ? err->message : ""; (at = strstr(at, cannot));) {
		size_t length;

		at += strlen(cannot);
		length = strcspn(at, " ");
		if (length > 0 && str_starts_with(at + length, object))
			return xasprintf("%.*s on %s", (int)length, at, resource);
	}
	return xstrdup(resource);
}
