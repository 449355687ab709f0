/* consul/security/secret.h - changes a Secret's keys as this program's field manager. */
#ifndef CONSUL_SECRET_H
#define CONSUL_SECRET_H

#include "consul/model/labels.h"
#include "kube/objects/secret.h"

#define secret_change(client, ...) secret_patch(client, MANIFEST_MANAGED_BY, __VA_ARGS__)

#endif
