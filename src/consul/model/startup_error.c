#include "consul/model/startup_error.h"

#include <stddef.h>

const char *startup_error_text(enum startup_error startup_error)
{
	switch (startup_error) {
	case STARTUP_TOO_OLD:
		return "it was away for longer than server_rejoin_age_max; its data is whole";
	case STARTUP_CORRUPT:
		return "its raft data is damaged";
	case STARTUP_BAD_PEERS:
		return "its raft/peers.json cannot be used; its data is whole";
	case STARTUP_BAD_METADATA:
		return "its server_metadata.json cannot be read; its data is whole";
	case STARTUP_FINE:
	case STARTUP_NEWER:
	case STARTUP_ENTERPRISE:
	case STARTUP_OTHER:
		break;
	}
	return NULL;
}
