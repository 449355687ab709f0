/* chart_values.h - recognizes the values of a Helm chart for Consul, and names their equivalents for deploy. Pure. */
#ifndef CONSUL_MANIFEST_CHART_VALUES_H
#define CONSUL_MANIFEST_CHART_VALUES_H

#include <cjson/cJSON.h>

#include "util/err.h"

/*
 * Fails with ERR_CONFIG if the values are those of HashiCorp's or Bitnami's chart. The hint has the equivalent values
 * file, and lists the keys that have no equivalent. It shows no value that could contain a secret.
 */
int chart_values_refuse(const cJSON *values, struct err *err) __attribute__((warn_unused_result));

#endif
