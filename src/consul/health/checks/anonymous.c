/* Finding 662 reports that requests without a token can write, although the default ACL policy is "deny". */
#include "consul/health/diagnosis.h"

#include "consul/health/remedies/remedy.h"
#include "consul/model/acl_summary.h"
#include "util/format.h"
#include "util/json.h"

/* Since Consul 1.15, `acl token update` can replace a token's policies or roles, but cannot remove the last one. */
#define PLACEHOLDER "kubectl-consul-placeholder"

/* The token's policies, or its roles. */
struct links {
	struct buf kept; /* The options that attach the links that are not known to allow a write. */
	bool has_writer;
};

static void links_release(struct links *links)
{
	buf_release(&links->kept);
}

/* `member` is "Policies" or "Roles", and `noun` is "policy" or "role". */
static struct links sort_links(const cJSON *token, const char *member, const char *noun, struct strv *writers)
{
	struct links links = { .kept = BUF_TEXT };

	JSON_FOR_EACH (link, json_get(token, member)) {
		_cleanup_free_ char *word = shell_quote(json_string_or(link, "Name", ""));

		if (fact_is_yes(acl_link_can_write(token, member, link))) {
			strv_addf(writers, "the %s %s", noun, word);
			links.has_writer = true;
		} else {
			buf_addf(&links.kept, " -%s-name %s", noun, word);
		}
	}
	return links;
}

static bool loses_all(const struct links *links)
{
	return links->has_writer && links->kept.len == 0;
}

/* The update also removes all service and node identities, each of which allows a write. */
static void advise_detaching(const struct links *policies, const struct links *roles, struct finding *finding)
{
	if (loses_all(roles))
		finding_set_command(finding,
		                    "kubectl consul exec {set} -- acl policy create -name " PLACEHOLDER " && "
		                    "kubectl consul exec {set} -- acl role create -name " PLACEHOLDER
		                    " -policy-name " PLACEHOLDER " && "
		                    "kubectl consul exec {set} -- acl token update -id " ACL_ANONYMOUS_TOKEN
		                    "%s -policy-name " PLACEHOLDER " -role-name " PLACEHOLDER " && "
		                    "kubectl consul exec {set} -- acl role delete -name " PLACEHOLDER " && "
		                    "kubectl consul exec {set} -- acl policy delete -name " PLACEHOLDER,
		                    buf_text(&policies->kept));
	else if (loses_all(policies))
		finding_set_command(finding,
		                    "kubectl consul exec {set} -- acl policy create -name " PLACEHOLDER " && "
		                    "kubectl consul exec {set} -- acl token update -id " ACL_ANONYMOUS_TOKEN
		                    " -policy-name " PLACEHOLDER "%s && "
		                    "kubectl consul exec {set} -- acl policy delete -name " PLACEHOLDER,
		                    buf_text(&roles->kept));
	else
		finding_set_command(finding,
		                    "kubectl consul exec {set} -- acl token update -id " ACL_ANONYMOUS_TOKEN "%s%s",
		                    buf_text(&policies->kept), buf_text(&roles->kept));
}

static void check_anonymous(struct diagnosis *diagnosis)
{
	const cJSON *token = diagnosis->state->diagnostics.tokens.anonymous;
	_cleanup_strv_ struct strv writers = STRV_INIT;
	_cleanup_(links_release) struct links policies = sort_links(token, "Policies", "policy", &writers);
	_cleanup_(links_release) struct links roles = sort_links(token, "Roles", "role", &writers);
	_cleanup_free_ char *summary = NULL, *list = NULL;
	struct finding *finding;

	if (!token || !fact_is_yes(acl_can_write(token)))
		return;
	if (json_first(json_get(token, "ServiceIdentities")) || json_first(json_get(token, "NodeIdentities")))
		strv_add(&writers, "a service or node identity");
	summary = acl_summary(token);
	list = list_names(&writers);
	finding =
	    diagnosis_add(diagnosis, FINDING_ANONYMOUS_WRITES, NULL, "requests without a token can write: %s", summary);
	if (writers.count > 0)
		finding_set_cause(finding,
		                  "the anonymous token has %s; clients that depend on it need their own tokens", list);
	/* The update would also remove the templated policies, which can be the ones that allow DNS queries. */
	if (json_first(json_get(token, "TemplatedPolicies")))
		remedy_explain(finding);
	else
		advise_detaching(&policies, &roles, finding);
}

const struct diagnosis_check anonymous_checks[] = {
	{ .cluster = check_anonymous },
	{ 0 },
};
