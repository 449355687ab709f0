#include "kube/apply/apply.h"
