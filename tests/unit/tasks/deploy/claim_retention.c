#include "consul/definition/claim_retention.h"

#include <criterion/criterion.h>

#include "consul/model/labels.h"
#include "util/json.h"

#define WHEN_DELETED "spec.persistentVolumeClaimRetentionPolicy.whenDeleted"

static cJSON *make_set(int generation, const char *when_deleted, const char *retained_at)
{
	cJSON *annotations = json_object(MANIFEST_ANNOTATION_RETAINED, json_string(retained_at), NULL);
	cJSON *policy = json_object("whenDeleted", json_string(when_deleted), NULL);

	return json_object("metadata",
	                   json_object("generation", json_int(generation), "annotations", annotations, NULL), "spec",
	                   json_object("persistentVolumeClaimRetentionPolicy", policy, NULL), NULL);
}

Test(claim_retention, only_the_plugins_own_change_is_undone)
{
	static const struct {
		int generation;
		const char *policy, *retained_at, *original;
		bool is_at_risk;
	} rows[] = {
		{ 4, "Retain", NULL, "Retain", false },
		{ 4, "Delete", NULL, "Delete", true },
		{ 4, "Retain", "4", "Delete", true },
		{ 5, "Retain", "4", "Retain", true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *set = make_set(rows[i].generation, rows[i].policy, rows[i].retained_at);
		_cleanup_json_ cJSON *original = claim_retention_original(set);

		cr_expect_str_eq(json_string_at(original, WHEN_DELETED), rows[i].original, "row %zu", i);
		cr_expect_null(json_at(original, "metadata.annotations|" MANIFEST_ANNOTATION_RETAINED), "row %zu", i);
		cr_expect_eq(claim_retention_is_at_risk(set), rows[i].is_at_risk, "row %zu", i);
	}
}

Test(claim_retention, the_deletion_is_not_a_change_by_someone_else)
{
	_cleanup_json_ cJSON *set = make_set(5, "Retain", "4"), *original = NULL;

	json_set(json_member(set, "metadata"), "deletionTimestamp", json_string("2026-01-01T00:00:00Z"));
	original = claim_retention_original(set);
	cr_expect_str_eq(json_string_at(original, WHEN_DELETED), "Delete");
}
