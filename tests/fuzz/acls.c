/*
 * The input is a sequence of a snapshot's records. They belong to the snapshot, and after a zero byte to the cluster.
 * The merge must consist of whole records, keep the caller's token, and leave out the revoked token.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "consul/model/tokens/acl_changes.h"
#include "consul/model/tokens/acl_merge.h"

#define REVOKED "aaaaaaaa-0000-4000-8000-000000000002"
#define OWN     "bbbbbbbb-0000-4000-8000-000000000001"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Returns the number of bytes that it has read. */
static size_t read_records(const uint8_t *data, size_t size, struct acl_set *ret)
{
	size_t at = 0;

	while (at < size && data[at] != 0) {
		struct msgpack value = { data + at + 1, size - at - 1 };

		value.length = msgpack_size(value);
		if (value.length == 0)
			break;
		acl_set_add_record(ret, data[at], value);
		at += 1 + value.length;
	}
	acl_set_sort(ret);
	return at;
}

static void check_encoding(const struct acl_set *merged)
{
	_cleanup_(acl_set_release) struct acl_set decoded = { 0 };
	_cleanup_buf_ struct buf records = BUF_TEXT;

	if (acl_set_encode(merged, &records) < 0)
		abort();
	if (read_records((const uint8_t *)buf_text(&records), records.len, &decoded) != records.len)
		abort();
	for (enum acl_kind kind = 0; kind < ACL_KINDS; kind++)
		if (decoded.of[kind].count != merged->of[kind].count)
			abort();
}

static void check_tokens(const struct acl_set *current, const struct acl_set *merged)
{
	if (acl_set_find_secret(current, OWN) && !acl_set_find_secret(merged, OWN))
		abort();
	ARRAY_FOR_EACH (token, merged->of[ACL_KIND_TOKEN].items, merged->of[ACL_KIND_TOKEN].count)
		if (str_equal(token->id, REVOKED) && !str_equal(token->secret, OWN))
			abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_(acl_set_release) struct acl_set saved = { 0 }, current = { 0 }, merged = { 0 };
	_cleanup_(token_record_release) struct token_record record = { 0 };
	_cleanup_(acl_changes_release) struct acl_changes changes = { 0 };
	const struct strv held = STRV_INIT;
	const size_t middle = read_records(data, size, &saved);

	if (middle < size)
		read_records(data + middle + 1, size - middle - 1, &current);
	token_record_add(&record, REVOKED, "token.ci")->state = TOKEN_REVOKED;
	acl_merge(&(struct acl_merge_request){ &saved, &current, 0, &record, &held, OWN, 0 }, &merged);
	check_encoding(&merged);
	check_tokens(&current, &merged);
	acl_changes_list(&current, &merged, 0, &changes);
	if (acl_set_drift(&current, &saved, 0) != ACL_DRIFT_NONE)
		acl_set_remove_logouts(&current, &saved, 0);
	return 0;
}
