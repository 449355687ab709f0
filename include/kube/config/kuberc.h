/*
 * kube/config/kuberc.h - enforces credentialPluginPolicy, the setting in kubectl's preferences file that determines
 * which credential plugins may run.
 *
 * The preferences file is $KUBERC, or ~/.kube/kuberc by default. KUBERC=off and KUBECTL_KUBERC=false disable the file.
 * The aliases and defaults in the file apply only to kubectl's own commands.
 *
 * Two things deliberately differ from kubectl. The file is read only if the user entry has a credential plugin. An
 * unreadable default file is an error, whereas kubectl prints a warning and allows every credential plugin.
 *
 * Source: kubectl pkg/kuberc, client-go plugin/pkg/client/auth/exec (1.37).
 */
#ifndef KUBE_KUBERC_H
#define KUBE_KUBERC_H

#include "util/err.h"

/* The strings in this struct are borrowed. NULL means that the variable is not set. */
struct kuberc_inputs {
	const char *env_kuberc;  /* $KUBERC */
	const char *env_feature; /* $KUBECTL_KUBERC */
};

/*
 * Checks that the kuberc policy allows the credential plugin `command` to run. Reads files and searches PATH. Fails
 * with ERR_CONFIG, using kubectl's messages, if the policy forbids the command or is invalid.
 */
int kuberc_check_plugin(const struct kuberc_inputs *inputs, const char *home, const char *command, struct err *err)
    __attribute__((warn_unused_result));

#endif
