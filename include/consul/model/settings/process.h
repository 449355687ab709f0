/*
 * consul/model/settings/process.h - looks up a setting of the program in a container: a variable, a flag, or an entry
 * in a mounted configuration file. Pure.
 *
 * kube/objects/pod_spec.h provides what Kubernetes does. This module adds the assignments and expansions of a shell
 * script, which is inline or in a mounted ConfigMap.
 */
#ifndef CONSUL_MODEL_SETTINGS_PROCESS_H
#define CONSUL_MODEL_SETTINGS_PROCESS_H

#include "kube/objects/pod_spec.h"

/*
 * Looks up a variable ("CONSUL_HTTP_ADDR"), a flag ("-http-addr") or an entry in a mounted ConfigMap ("consul.url"). An
 * empty value is treated as unset. A flag without a value is "true". If a script has several different values, the
 * text is unknown.
 */
struct kube_value process_setting(const struct kube_scope *scope, const char *name) __attribute__((warn_unused_result));

/*
 * Adds all values of the variables and flags in the NULL-terminated list. An unknown part of a value remains a
 * reference that starts with "$".
 */
void process_add_values(const struct kube_scope *scope, const char *const *names, struct strv *values);

/* Returns the content of the file whose path is the given value. */
struct kube_value process_file(const struct kube_scope *scope, const struct kube_value *path) __attribute__((warn_unused_result));

/* Expands $NAME, ${NAME} and ${NAME:DEFAULT}. The text becomes unknown if it contains anything else to evaluate. */
void process_expand(const struct kube_scope *scope, struct kube_value *value);

/* Adds the words of the container's command and arguments, including those of a script, without quotes. */
void process_add_words(const struct kube_scope *scope, struct strv *words);

/* Returns the host name of a pod, or NULL. */
const char *process_host_name(const cJSON *pod);

#endif
