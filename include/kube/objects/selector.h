/*
 * kube/objects/selector.h - evaluates Kubernetes label selectors. Sends no requests.
 *
 * Source: apimachinery pkg/apis/meta/v1 LabelSelector, pkg/labels.
 */
#ifndef KUBE_SELECTOR_H
#define KUBE_SELECTOR_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "util/err.h"

/* Fails with ERR_INVALID if `selector` is not a LabelSelector. A missing selector (NULL or JSON null) is valid. */
int kube_selector_check(const cJSON *selector, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns true if the labels satisfy all of the selector's matchLabels and matchExpressions. `labels` is a JSON object,
 * or NULL for no labels. An empty selector matches everything, and a missing selector matches nothing.
 */
bool kube_selector_matches(const cJSON *selector, const cJSON *labels);

/*
 * These functions evaluate matchLabels and matchExpressions separately, and also work for node selectors. If the first
 * argument is NULL, all labels match.
 */
bool kube_labels_match(const cJSON *wanted, const cJSON *labels);
bool kube_expressions_match(const cJSON *expressions, const cJSON *labels);

#endif
