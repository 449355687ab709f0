/* Builds sets of ACL objects from short texts, with records in MessagePack as a snapshot has them. */
#ifndef TESTS_ACL_SCENE_H
#define TESTS_ACL_SCENE_H

#include <criterion/criterion.h>

#include "consul/model/tokens/acl_set.h"
#include "util/clock.h"

#define _cleanup_set_ _cleanup_(acl_set_release)

/* The values of Consul's structs.MessageType. */
enum { INDEX = 16, TOKEN = 17, POLICY = 19, ROLE = 23, RULE = 25, METHOD = 27, METADATA = 31 };

static inline void pack_number(struct buf *out, uint64_t number, int bytes)
{
	while (bytes-- > 0)
		cr_assert_eq(buf_add(out, &(unsigned char){ (unsigned char)(number >> 8 * bytes) }, 1), 0);
}

static inline void pack_text(struct buf *out, const char *text)
{
	pack_number(out, 0xda0000 + strlen(text), 3);
	buf_adds(out, text);
}

/* A number in a member whose name ends with "Time" becomes a time in Go's binary format. */
static inline void pack_value(struct buf *out, const cJSON *json) // NOLINT(misc-no-recursion)
{
	if (cJSON_IsString(json)) {
		pack_text(out, json->valuestring);
	} else if (cJSON_IsNumber(json) && json->string && str_ends_with(json->string, "Time")) {
		pack_number(out, 0xaf01, 2);
		pack_number(out, (uint64_t)json->valueint + 62135596800, 8);
		pack_number(out, (uint64_t)((json->valuedouble - json->valueint) * 1e9), 4);
		pack_number(out, 0xffff, 2);
	} else if (cJSON_IsNumber(json)) {
		pack_number(out, 0xce00000000 + (uint64_t)json->valueint, 5);
	} else {
		pack_number(out, (cJSON_IsArray(json) ? 0x90u : 0x80u) + (unsigned)cJSON_GetArraySize(json), 1);
		JSON_FOR_EACH (child, json) {
			if (child->string)
				pack_text(out, child->string);
			pack_value(out, child);
		}
	}
}

/* `members` is the inside of a JSON object, with single quotes. */
static inline cJSON *parse_members(const char *members)
{
	_cleanup_free_ char *text = xasprintf("{%s}", members);
	cJSON *json;

	for (char *quote = text; (quote = strchr(quote, '\''));)
		*quote = '"';
	json = json_parse_or_null(text, strlen(text));
	cr_assert_not_null(json, "%s", text);
	return json;
}

static inline void add_record(struct acl_set *set, unsigned char type, const char *members)
{
	_cleanup_json_ cJSON *json = parse_members(members);
	_cleanup_buf_ struct buf packed = BUF_TEXT;

	pack_value(&packed, json);
	acl_set_add_record(set, type, (struct msgpack){ (const unsigned char *)packed.data, packed.len });
	acl_set_sort(set);
}

/* The token's secret is its accessor ID with the prefix "s-". `members` may be empty. */
static inline void add_token(struct acl_set *set, const char *id, const char *members)
{
	_cleanup_free_ char *all =
	    xasprintf("'AccessorID':'%s','SecretID':'s-%s'%s%s", id, id, *members ? "," : "", members);

	add_record(set, TOKEN, all);
}

#endif
