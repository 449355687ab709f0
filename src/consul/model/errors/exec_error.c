#include "consul/model/errors/exec_error.h"

#include <string.h>

#include "util/mem.h"
#include "util/str.h"

#define SHOWN_BYTES 200 /* The maximum length of a program's output in a message. */

/*
 * Matches the container runtime's message for a missing program. The second pattern is needed for the runtime crun. Its
 * message has the program's name in the middle ("executable file `sh` not found"), so the first pattern does not match.
 */
bool exec_error_is_no_shell(const struct err *err)
{
	return err->kind == ERR_FAILED && err->message &&
	       (strstr(err->message, "executable file not found") ||
	        strcasestr(err->message, "no such file or directory"));
}

char *exec_error_last_line(const char *text, size_t length)
{
	_cleanup_free_ char *copy = xstrndup(text, length);
	char *state = NULL, *last = NULL;

	for (char *line = strtok_r(copy, "\r\n", &state); line; line = strtok_r(NULL, "\r\n", &state))
		if (line[strspn(line, " \t")])
			last = line;
	return str_visible(last ? last : "no output", SHOWN_BYTES);
}

/*
 * Reports that the container has no shell. The hint suggests a debug container, which can see the Consul process and
 * its files below /proc/1/root.
 */
static int fail_as_missing(struct command_target target, const struct server *server, const char *what, struct err *err)
{
	const struct kube_pod *pod = &server->pod;

	err_set(err, ERR_FAILED, "pod %s: the container has no shell, which is required for %s", pod->name, what);
	return printed_hint(err, target,
	                    "to do this manually, start a debug container: kubectl debug {namespace} %s -it "
	                    "--image=busybox --target=%s -- sh (in that container, Consul has PID 1 and its files are "
	                    "under /proc/1/root); or use a shell on the pod's node (%s)",
	                    pod->name, server->container->name, pod->node ? pod->node : "where it runs");
}

/* Returns true if the error from the kubelet or the container runtime means that the container is not running. */
static bool has_no_container(const struct err *err)
{
	return str_has_any(err->message, WORDS("container not found", "CONTAINER_EXITED", "stopped container",
	                                       "container is not running"));
}

int exec_error_set(struct command_target target, const struct server *server, const char *what, struct err *cause,
                   struct err *err)
{
	if (exec_error_is_no_shell(cause)) {
		err_release(cause);
		return fail_as_missing(target, server, what, err);
	}
	if (has_no_container(cause)) {
		err_release(cause);
		err_set(err, ERR_NOT_FOUND, "pod %s: container %s is not running", server->pod.name,
		        server->container->name);
		return printed_hint(err, target, "see why: kubectl describe pod %s {namespace}", server->pod.name);
	}
	return err_move(err, cause);
}
