/* Findings 53x report conditions that cause no problem now, but need attention before the next restart. */
#include "consul/health/diagnosis.h"
#include "consul/health/remedies/remedy.h"
#include "consul/health/remedies/render.h"
#include "consul/model/tls/encryption.h"

static void check_objects(struct diagnosis *diagnosis)
{
	const struct start_blockers *blockers = &diagnosis->state->blockers;

	ARRAY_FOR_EACH (blocker, blockers->items, blockers->count) {
		struct finding *finding;

		if (!blocker->object)
			continue;
		finding = diagnosis_add(diagnosis, FINDING_OBJECT_MISSING, NULL, "%s: no server can start in a new pod",
		                        blocker->text);
		finding_explain(finding, CURE_POD_OBJECT_MISSING,
		                "the pod template refers to this missing object; running pods keep any copy "
		                "that they have already read");
		if (!str_starts_with(blocker->object, "serviceaccount/"))
			finding->missing_object = blocker->object;
		if (start_blocker_is_fixed_by_deploy(blocker, &diagnosis->state->set))
			remedy_plugin(diagnosis, "deploy", finding);
		else if (!remedy_create_secrets(diagnosis, finding))
			remedy_explain(finding); /* A running pod may hold the only copy of the object's contents. */
	}
}

static void check_gossip_secret(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;

	ARRAY_FOR_EACH (blocker, state->blockers.items, state->blockers.count) {
		struct finding *finding;

		if (blocker->kind != BLOCKER_EMPTY)
			continue;
		finding = diagnosis_add(diagnosis, FINDING_GOSSIP_SECRET_DIFFERS, NULL, "%s", blocker->text);
		finding_guess(finding, "an old manifest of the Secret was applied after a rotation, or only the Secret "
		                       "or only the keyring was changed");
		if (statefulset_is_ours(&state->set) || state->owner.is_chart)
			remedy_request(diagnosis, ADVICE_ROTATE_GOSSIP_KEY, finding);
		else
			remedy_explain(finding);
	}
}

static const char *risk_of_rotation(const struct cluster_state *state, const struct unfinished_change *change)
{
	if (change->kind == UNFINISHED_TOKEN_ROTATION && change->phase == UNFINISHED_PAUSED)
		return "the clients' old tokens are still valid; finish the rotation when all clients use their new "
		       "tokens";
	if (change->kind == UNFINISHED_TOKEN_ROTATION)
		return "until the rotation finishes, old tokens may still be valid";
	if (change->kind == UNFINISHED_GOSSIP_KEY)
		return "until the rotation finishes, the agents may have both gossip keys, and may still accept the "
		       "old "
		       "one";
	if (change->phase == UNFINISHED_PAUSED)
		return "finish the rotation only when all clients trust both the old CA and the new CA";
	if (change->kind == UNFINISHED_CA && state->owner.is_chart)
		return "until the rotation continues, a Helm upgrade or a new agent pod can fail";
	return "until the rotation finishes, the old certificate or CA may still be in use";
}

static void check_rotations(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;

	for (enum unfinished_kind kind = UNFINISHED_CERTIFICATE; kind <= UNFINISHED_TOKEN_ROTATION; kind++) {
		const struct unfinished_change *change = &state->unfinished.of[kind];
		_cleanup_free_ char *description = NULL;
		struct finding *finding;

		if (!unfinished_has(&state->unfinished, kind))
			continue;
		description = unfinished_describe(change);
		finding = diagnosis_add(diagnosis, FINDING_ROTATION_UNFINISHED, NULL, "%s", description);
		finding_set_cause(finding, "%s", risk_of_rotation(state, change));
		remedy_resume(diagnosis, kind, finding);
	}
}

static void check_injector(struct diagnosis *diagnosis)
{
	const struct inventory *inventory = &diagnosis->state->inventory;
	const char *webhook = NULL;
	struct finding *finding;

	ARRAY_FOR_EACH (item, inventory->webhooks, inventory->webhook_count)
		if (item->blocks_servers)
			webhook = item->name;
	if (!webhook)
		return;
	finding = diagnosis_add(diagnosis, FINDING_INJECTOR_BLOCKS_SERVERS, NULL,
	                        "webhook \"%s\" rejects new server pods whenever HashiCorp's connect injector is down",
	                        webhook);
	finding_set_cause(
	    finding, "the injector cannot start without the servers, so if both are down, they can block each other "
	             "permanently. To prevent this, upgrade the Helm release with the connectInject.namespaceSelector "
	             "that `client helm` prints. That upgrade does not restart any server");
	remedy_plugin(diagnosis, "client helm", finding);
}

const struct diagnosis_check restart_risk_checks[] = {
	{ .cluster = check_objects },
	{ .cluster = check_gossip_secret },
	{ .cluster = check_rotations },
	{ .cluster = check_injector },
	{ 0 },
};
