#include "consul/model/source_command.h"

#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

char *source_read_command(struct command_target target, const struct kube_source *source)
{
	_cleanup_free_ char *template = xasprintf("go-template={{index .data \"%s\"%s}}", source->key,
	                                          str_equal(source->kind, "secret") ? " | base64decode" : "");
	_cleanup_free_ char *name = shell_quote(source->name), *output = shell_quote(template);

	return printed_text(target, "kubectl get %s %s {namespace} -o %s", source->kind, name, output);
}
