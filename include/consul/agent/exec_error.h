#include "consul/model/exec_error.h"
