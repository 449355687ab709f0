#include "consul/health/remedies/clients.h"

#include "consul/health/remedies/remedy.h"
#include "util/format.h"

void finding_set_workload(struct finding *finding, const char *namespace_name, const char *name)
{
	finding->workload = name;
	finding->workload_namespace = namespace_name;
	finding_add_client(finding, namespace_name, name);
}

struct finding *finding_of_workload(const struct diagnosis *diagnosis, enum finding_id kind, const char *namespace_name,
                                    const char *name)
{
	FOR_EACH_FINDING (finding, diagnosis)
		if (finding_is(finding, kind) && str_equal(finding->workload, name) &&
		    str_equal(finding->workload_namespace, namespace_name))
			return finding;
	return NULL;
}

void remedy_restart_workload(const struct diagnosis *diagnosis, const struct inventory_workload *workload,
                             struct finding *finding)
{
	if (!inventory_can_restart(workload))
		return;
	replace_string(&finding->command, inventory_restart_command(workload, cluster_state_target(diagnosis->state)));
	finding->is_lookup = false;
}

void remedy_inspect_client(const struct client_pod *pod, struct finding *finding)
{
	finding->target.namespace_name = pod->pod.namespace_name;
	if (pod->quote.words)
		remedy_container_log(&pod->pod, pod->quote.container, false, finding);
	else if (pod->agent && pod->agent->running)
		remedy_container_log(&pod->pod, pod->agent->name, false, finding);
	else if (pod->controller.known)
		remedy_container_log(&pod->pod, NULL, false, finding);
	else
		remedy_describe_client(&pod->pod, finding);
}

void remedy_check_application(const struct client_pod *pod, struct finding *finding)
{
	_cleanup_free_ char *reference = xasprintf("%s/pod/%s", pod->pod.namespace_name, pod->pod.name);
	_cleanup_free_ char *word = shell_quote(reference);

	finding_set_lookup(finding, "kubectl consul health --from %s {set}", word);
}

void remedy_describe_object(const char *namespace_name, const char *object, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(object);

	finding->target.namespace_name = namespace_name;
	finding_set_lookup(finding, "kubectl describe %s {namespace}", word);
}
