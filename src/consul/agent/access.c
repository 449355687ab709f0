#include "consul/agent/access.h"

#include <string.h>

#include "util/base64.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* Consul's own tokens are UUIDs, of 36 characters. */
#define TOKEN_MAX 512
/* Maximum size of a Secret's value. */
#define PARSE_MAX ((size_t)64 * 1024)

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
			return err_set(
			    err, ERR_INVALID,
			    "character %zu of the ACL token is not allowed: it must be printable ASCII, not a space",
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

/* ---------------------------------------------------------------------------------------- the Secret */

bool access_is_secured(const struct kube_statefulset *set)
{
	_cleanup_free_ char *name = xasprintf("%s-acl", set->name);

	return strv_contains(&set->secrets, name);
}

char *access_secret(const struct kube_statefulset *set, const struct owner *owner)
{
	return owner->token_secret ? xstrdup(owner->token_secret) : xasprintf("%s-acl-bootstrap", set->name);
}

static int decode(const char *value, char **ret_token, struct err *err)
{
	_cleanup_buf_ struct buf text = { .max = PARSE_MAX, .secret = true };

	if (base64_decode(value, &text, err) < 0)
		return -1;
	return access_parse_token(buf_text(&text), text.len, ret_token, err);
}

/*
 * The Secret has no token until ACLs are bootstrapped, and no recovery token if an earlier version of deploy
 * created it.
 */
static void take_secret(struct access *access, const char *name, const char *key, const cJSON *secret)
{
	const char *value = cJSON_GetStringValue(json_get(json_get(secret, "data"), key));
	const char *recovery = json_string_at(secret, "data.recovery");
	_cleanup_err_ struct err unusable = ERR_INIT;
	char *token = NULL;

	if (!str_is_empty(recovery) && decode(recovery, &token, &unusable) == 0)
		access_take_recovery(access, TAKE(token));
	if (str_is_empty(value)) {
		err_set(&access->err, ERR_NOT_FOUND, "secret/%s has no token yet", name);
		return;
	}
	access->looked = true;
	if (decode(value, &token, &access->err) < 0)
		err_wrap(&access->err, "secret/%s", name);
	else
		access_take(access, token);
}

static void take_failure(struct access *access, struct err *failure)
{
	static const char other_via[] = "or give a token: --token-file FILE, or CONSUL_HTTP_TOKEN";
	struct err *err = &access->err;

	/* Other failures may pass: try again next time. */
	access->looked = failure->kind == ERR_FORBIDDEN || failure->kind == ERR_NOT_FOUND;
	err_move(err, failure);
	if (access->looked)
		replace_string(&err->hint, err->hint ? xasprintf("%s\n%s", err->hint, other_via) : xstrdup(other_via));
}

int access_find_token(struct access *access, struct kube_client *client, const char *namespace_name,
                      const struct kube_statefulset *set, const struct owner *owner, int64_t deadline_ms,
                      struct err *err)
{
	_cleanup_free_ char *name = access_secret(set, owner);
	_cleanup_free_ char *path = kube_path("/api/v1", namespace_name, "secrets", name);
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_GET, .path = path };

	if (access->given || access->looked || !(owner->token_secret || access_is_secured(set)))
		return 0;
	err_release(&access->err);
	if (kube_client_perform(client, &call, 1, deadline_ms, err) < 0)
		return -1;
	if (err_is_set(&call.err))
		take_failure(access, &call.err);
	else
		take_secret(access, name, owner->token_key ? owner->token_key : "token", call.json);
	/* The chart's job creates the Secret after the servers have a leader. */
	if (owner->token_secret && access->err.kind == ERR_NOT_FOUND)
		access->looked = false;
	return 0;
}
