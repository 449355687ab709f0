#include "consul/agent/http.h"
#include "consul/agent/operation.h"

#define OPERATION_SHOWN_BYTES  AGENT_SHOWN_BYTES
#define operation_check_server agent_check_server
