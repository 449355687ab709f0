#include "consul/model/paused_change.h"

#include "consul/model/labels.h"
#include "consul/model/modes.h"
#include "util/str.h"

#define DENY " --acl-default-policy deny"

struct paused_change paused_change_of(const cJSON *set)
{
	const char *paused = json_string_at(set, "metadata.annotations|" MANIFEST_ANNOTATION_PAUSED);
	_cleanup_json_ cJSON *run =
	    cJSON_Parse(json_string_at(set, "metadata.annotations|" MANIFEST_ANNOTATION_UNFINISHED));
	_cleanup_json_ cJSON *config = NULL;
	struct paused_change change = { .is_reached = paused != NULL };
	bool changes_tls;

	if (!paused && !json_bool_at(run, "pauses", false))
		return change;
	config = cJSON_Parse(json_string_at(set, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SERVER));
	changes_tls = manifest_tls_named(json_string_at(set, "metadata.annotations|" MANIFEST_ANNOTATION_TLS),
	                                 manifest_tls_of(config)) != manifest_tls_of(config);
	change.disables_tls = changes_tls && manifest_is_disabling_tls(set);
	change.enables_tls = changes_tls && !change.disables_tls;
	/* A run that only sets the policy pauses before its first change, and so has not recorded its goal. */
	change.denies =
	    manifest_awaits_deny(set) || (paused && !changes_tls && manifest_acls_of(config) == MANIFEST_ACLS_ALLOW);
	change.is_rollback =
	    paused ? str_equal(paused, MANIFEST_PAUSED_ROLLBACK) : json_bool_at(run, "rollback", false);
	change.exists = changes_tls || change.denies;
	if (!change.exists)
		return (struct paused_change){ 0 };
	return change;
}

const char *paused_change_arguments(const struct paused_change *change)
{
	if (change->is_rollback)
		return "upgrade --rollback";
	if (change->enables_tls)
		return change->denies ? "deploy --tls" DENY : "deploy --tls";
	if (change->disables_tls)
		return change->denies ? "deploy --no-tls" DENY : "deploy --no-tls";
	return "deploy" DENY;
}

const char *paused_change_subject(const struct paused_change *change)
{
	if (!change->denies)
		return "TLS";
	return change->enables_tls || change->disables_tls ? "TLS and the default ACL policy"
	                                                   : "the default ACL policy";
}
