/* See include/consul/model/startup_error.h. */
#include "consul/model/startup_error.h"

#include <stddef.h>

const char *trouble_text(enum remains_trouble trouble)
{
	switch (trouble) {
	case REMAINS_TOO_OLD:
		return "it was away for longer than server_rejoin_age_max; its data is whole";
	case REMAINS_CORRUPT:
		return "its raft data is damaged";
	case REMAINS_BAD_PEERS:
		return "its raft/peers.json cannot be used; its data is whole";
	case REMAINS_FINE:
	case REMAINS_NEWER:
	case REMAINS_ENTERPRISE:
	case REMAINS_OTHER:
		break;
	}
	return NULL;
}
