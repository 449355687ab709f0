/* consul/manifest/apply.h - applies objects as this program's field manager. */
#include "consul/model/labels.h"
#include "kube/apply/apply.h"

#define apply_locate(client, ...) apply_locate_as(client, MANIFEST_MANAGED_BY, __VA_ARGS__)
