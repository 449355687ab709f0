#include "tasks/top/remedy.h"

#include "consul/model/inventory/login_tokens.h"

/* A kind needs a remedy if it reaches this size or this count. */
enum { DOMINANT_BYTES = 1024 * 1024, DOMINANT_COUNT = 1000 };

#define DELETE_WITH_OWNER "Consul never removes them by itself. Delete the unused ones with the tool that created them."

static const char *const remedies[SPACE_KINDS] = {
	[SNAPSHOT_KEYS] = "Keys do not expire. Make the program that writes the largest prefix delete the keys that it "
	                  "no longer needs.",
	[SNAPSHOT_SERVICES] = "Instances of deleted pods can stay registered, and `reap --services` finds them.",
	[SNAPSHOT_NODES] = "Nodes of deleted pods and machines can stay registered, and `reap --agents --services` "
	                   "finds them.",
	[SNAPSHOT_CHECKS] = "Consul stores each check's output. Shorten the output, and remove dead instances.",
	[SNAPSHOT_SESSIONS] = "A session without a TTL can outlive its program. Make the program set a TTL, and "
	                      "destroy its sessions.",
	[SNAPSHOT_TOKENS] = "Tokens of deleted pods can remain, and `reap --tokens` finds them. Give other tokens an "
	                    "expiration time.",
	[SNAPSHOT_POLICIES] = DELETE_WITH_OWNER,
	[SNAPSHOT_ROLES] = DELETE_WITH_OWNER,
	[SNAPSHOT_CONFIG] = DELETE_WITH_OWNER,
	[SNAPSHOT_INTENTIONS] = DELETE_WITH_OWNER,
	[SNAPSHOT_QUERIES] = "A query without a session stays until it is deleted. Make the program reuse its query.",
	[SPACE_TOMBSTONES] = "Consul removes these markers by itself. If they stay numerous, make the program that "
	                     "creates and deletes keys reuse them.",
	[SPACE_INTERNAL] = "Most of them belong to nodes and services, so remove the dead ones.",
	[SPACE_UNKNOWN] = "The command `consul snapshot inspect` of the servers' own version names their types.",
};

int space_dominant_kind(const struct space *space)
{
	const struct measure *largest = space->kinds;

	for (int kind = 0; kind < SPACE_KINDS; kind++)
		if (measure_growth(&space->kinds[kind]) > measure_growth(largest))
			largest = &space->kinds[kind];
	if (measure_growth(largest) < DOMINANT_BYTES && largest->now.count < largest->before.count + DOMINANT_COUNT)
		return -1;
	return (int)(largest - space->kinds);
}

const char *space_kind_remedy(int kind)
{
	return remedies[kind];
}

const struct tally_entry *space_token_pile(const struct space *space)
{
	ARRAY_FOR_EACH (method, space->lasting_logins.entries, space->lasting_logins.count)
		if (method->measure.now.count >= LOGIN_TOKENS_PILE)
			return method;
	return NULL;
}
