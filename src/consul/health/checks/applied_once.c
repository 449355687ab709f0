/* Finding 560 reports settings that Consul applies only once, and whose configured value is not in force. */
#include "consul/health/remedies/remedy.h"
#include "util/format.h"

#define VALUES_MAX ((size_t)4)

static const struct {
	const char *cause;
	enum cure_id cure;
} kinds[] = {
	[ONCE_CONFIG_ENTRY] = { "Consul applies an entry of config_entries.bootstrap only if no such entry exists, so "
	                        "a restart does not update it",
	                        CURE_UPDATE_CONFIG_ENTRY },
	[ONCE_AUTOPILOT] = { "Consul reads autopilot's settings only when the cluster is created",
	                     CURE_UPDATE_AUTOPILOT },
	[ONCE_MESH_CA] = { "Consul reads ca_provider and ca_config only when it creates the mesh CA",
	                   CURE_UPDATE_MESH_CA },
	[ONCE_GOSSIP_KEY] = { "Consul reads the key only if a server has no keyring in its data directory",
	                      CURE_UPDATE_GOSSIP_SETTING },
	[ONCE_MANAGEMENT_TOKEN] = { "Consul creates the configured token, but never deletes the previous one",
	                            CURE_RETIRE_INITIAL_TOKEN },
};

static void explain(const struct once_difference *difference, struct finding *finding)
{
	if (difference->is_absent)
		finding_explain(finding, CURE_CONFIGURED_BUT_ABSENT,
		                "it was deleted from Consul, or added to the configuration after the leader started; a "
		                "newly elected leader that has this configuration creates it");
	else if (difference->is_of_controller)
		finding_explain(finding, CURE_ENTRY_OF_CONTROLLER,
		                "a custom resource in Kubernetes has replaced the entry, and HashiCorp's controller "
		                "reverts other changes");
	else
		finding_explain(finding, kinds[difference->kind].cure, "%s", kinds[difference->kind].cause);
}

/* shell_quote would also quote the flags, because they start with a hyphen. */
static char *arguments_text(const struct strv *arguments)
{
	_cleanup_strv_ struct strv words = STRV_INIT;

	ARRAY_FOR_EACH (word, arguments->items, arguments->count)
		strv_take(&words, str_is_one_of(*word, WORDS("-kind", "-name")) ? xstrdup(*word) : shell_quote(*word));
	return strv_join(&words, " ", " ");
}

/* The value in force may have been set on purpose, so the finding's command only reads it. */
static void add_difference(struct diagnosis *diagnosis, const struct once_difference *difference)
{
	const struct strv *values = &difference->values;
	_cleanup_free_ char *arguments = arguments_text(&difference->reader);
	struct finding *finding =
	    diagnosis_add(diagnosis, FINDING_SETTING_NOT_IN_FORCE, NULL, "%s %s %s", difference->subject,
	                  difference->is_absent ? "does not exist in Consul, but is set in" : "in force differs from",
	                  difference->place);

	explain(difference, finding);
	for (size_t i = 0; i < values->count && i < VALUES_MAX; i++)
		finding_add_evidence(finding, EVIDENCE_STATE, "%s", values->items[i]);
	if (values->count > VALUES_MAX)
		finding_add_evidence(finding, EVIDENCE_STATE, "further differences: %zu", values->count - VALUES_MAX);
	if (difference->reader.count > 0)
		finding_set_lookup(finding, "kubectl consul exec {set} -- %s", arguments);
	else
		remedy_explain(finding);
}

static void check_applied_once(struct diagnosis *diagnosis)
{
	const struct once_differences *differences = &diagnosis->state->diagnostics.applied_once;

	ARRAY_FOR_EACH (difference, differences->items, differences->count)
		add_difference(diagnosis, difference);
}

const struct diagnosis_check applied_once_checks[] = { { .cluster = check_applied_once }, { 0 } };
