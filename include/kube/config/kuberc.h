/*
 * kube/config/kuberc.h - which credential plugins may run: credentialPluginPolicy in kubectl's file of preferences.
 *
 * The file is $KUBERC, or else ~/.kube/kuberc; KUBERC=off and KUBECTL_KUBERC=false turn it off. Its aliases and defaults
 * are for kubectl's own commands. Different on purpose: the file is read only if the user has a credential plugin; and
 * a default file that cannot be read is an error, where kubectl warns and runs every plugin.
 *
 * Source: kubectl pkg/kuberc, client-go plugin/pkg/client/auth/exec (1.37).
 */
#ifndef KUBE_KUBERC_H
#define KUBE_KUBERC_H

#include "util/err.h"

/* Borrowed; NULL: not set. */
struct kuberc_inputs {
	const char *env_kuberc;  /* $KUBERC */
	const char *env_feature; /* $KUBECTL_KUBERC */
};

/* ERR_CONFIG with kubectl's messages: the policy forbids the command, or is invalid. Reads files, and searches PATH. */
int kuberc_check_plugin(const struct kuberc_inputs *inputs, const char *home, const char *command, struct err *err)
    __attribute__((warn_unused_result));

#endif
