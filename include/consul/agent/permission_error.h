#include "consul/model/permission_error.h"
