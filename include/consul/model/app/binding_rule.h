/* consul/model/app/binding_rule.h - evaluates the selector of a binding rule of a Kubernetes auth method. Pure. */
#ifndef CONSUL_MODEL_APP_BINDING_RULE_H
#define CONSUL_MODEL_APP_BINDING_RULE_H

#include "util/fact.h"

/*
 * Evaluates comparisons of serviceaccount.name and serviceaccount.namespace with == and !=, joined by "and". An empty
 * selector, or NULL, matches every ServiceAccount. The result for any other selector is unknown.
 */
struct fact binding_selector_match(const char *selector, const char *namespace_name, const char *account);

#endif
