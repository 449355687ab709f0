#include "consul/model/logs/startup_error.h"

#include "util/mem.h"

const char *startup_error_text(enum startup_error startup_error)
{
	static const char *const texts[] = {
		[STARTUP_TOO_OLD] = "it was down for longer than server_rejoin_age_max; its data is intact",
		[STARTUP_CORRUPT] = "its raft data is damaged",
		[STARTUP_BAD_PEERS] = "its raft/peers.json cannot be used; its data is intact",
		[STARTUP_BAD_METADATA] = "its server_metadata.json cannot be read; its data is intact",
		[STARTUP_BAD_NODE_ID] = "its node-id file is empty or damaged, which does not affect its Raft data",
	};

	return (size_t)startup_error < ARRAY_SIZE(texts) ? texts[startup_error] : NULL;
}
