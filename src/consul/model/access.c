#include "consul/model/access.h"

#include <string.h>

#include "util/mem.h"
#include "util/str.h"

/* This limit is generous, because the tokens that Consul generates are UUIDs of 36 characters. */
#define TOKEN_MAX 512

enum agent_via access_via(const struct access *access)
{
	return access ? access->via : VIA_NONE;
}

const char *access_token(const struct access *access)
{
	if (!access)
		return NULL;
	return access->given ? access->given : access->found;
}

void access_take(struct access *access, char *token)
{
	free_secret(access->found);
	access->found = token;
	access->looked = true;
	err_release(&access->err);
}

void access_take_recovery(struct access *access, char *token)
{
	free_secret(access->recovery);
	access->recovery = token;
}

const char *access_recovery(const struct access *access)
{
	return access && !access->given ? access->recovery : NULL;
}

void access_release(struct access *access)
{
	free_secret(access->found);
	free_secret(access->recovery);
	err_release(&access->err);
	*access = (struct access)ACCESS_INIT;
}

bool access_is_unknown_token(const char *words)
{
	return strstr(words, "ACL not found") != NULL;
}

int access_check_token(const char *text, struct err *err)
{
	size_t length = 0;

	if (!*text)
		return err_set(err, ERR_INVALID, "the ACL token is empty");
	for (; text[length]; length++) {
		if (length == TOKEN_MAX)
			return err_set(err, ERR_INVALID, "the ACL token has more than %d characters", TOKEN_MAX);
		if (text[length] <= ' ' || text[length] >= 0x7f)
			return err_set(err, ERR_INVALID,
			               "character %zu of the ACL token is not allowed: a token must contain only "
			               "printable ASCII characters and no spaces",
			               length + 1);
	}
	return 0;
}

int access_parse_token(const char *text, size_t length, char **ret_token, struct err *err)
{
	const char *end = memchr(text, '\n', length);
	_cleanup_secret_ char *token = NULL;

	if (end)
		length = (size_t)(end - text);
	if (memchr(text, '\0', length))
		return err_set(err, ERR_INVALID, "the ACL token contains a NUL byte");
	token = str_trim(text, length);
	if (access_check_token(token, err) < 0)
		return -1;
	*ret_token = TAKE(token);
	return 0;
}

bool access_is_secured(const struct kube_statefulset *set)
{
	_cleanup_free_ char *name = xasprintf("%s-acl", set->name);

	return strv_contains(&set->secrets, name);
}

char *access_secret(const struct kube_statefulset *set, const struct owner *owner)
{
	return owner->token_secret ? xstrdup(owner->token_secret) : xasprintf("%s-acl-bootstrap", set->name);
}
