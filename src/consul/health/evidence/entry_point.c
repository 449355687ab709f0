#include "entry_point.h"

#include <inttypes.h>

#include "util/mem.h"

#define CONSUL_USER ((int64_t)100) /* The user consul of the image, which owns the image's two directories. */

struct start {
	const struct kube_pod *pod;
	const struct kube_container *container;
	struct agent_command command;
	int64_t user; /* 0 for root. */
	const char *config_dir, *data_dir;
};

/* The entry point also runs if the arguments begin with "consul agent", or if the container's command calls it. */
static bool runs(const struct kube_container *container, const struct agent_command *command)
{
	if (command->entrypoint == AGENT_ENTRYPOINT_OFFICIAL)
		return true;
	if (command->start != AGENT_START_KNOWN)
		return false;
	ARRAY_FOR_EACH (word, container->command.items, container->command.count)
		if (strstr(*word, "docker-entrypoint.sh"))
			return true;
	return container->command.count == 0 && container->args.count > 0 &&
	       str_equal(container->args.items[0], "consul");
}

bool entry_point_manages_permissions(const struct kube_container *container, const struct agent_command *command)
{
	return runs(container, command) && !agent_command_has_variable(command, "CONSUL_DISABLE_PERM_MGMT");
}

void entry_point_blame_permissions(const char *step, struct spec_lookup *lookup)
{
	lookup->cause = xasprintf("the image's entry point cannot %s. With " SPEC_SKIP_PERMISSIONS
	                          " it skips that step, and Consul runs as the container's user",
	                          step);
	lookup->fix = SPEC_FIX_PERMISSIONS;
}

static const char *directory_of(const struct start *start, const char *variable, const char *otherwise)
{
	const char *value = agent_command_variable(&start->command, variable);

	return str_is_empty(value) ? otherwise : value;
}

static bool is_read_only(const struct start *start, const struct kube_mount *mount)
{
	const struct kube_volume *volume =
	    mount ? kube_volume_find(start->pod->volumes, start->pod->volume_count, mount->volume) : NULL;

	return volume && (mount->read_only || volume->life == KUBE_VOLUME_READ_ONLY);
}

/* Returns why the entry point cannot write a file to its configuration directory, or NULL if it can. */
static const char *obstacle_to_writing(const struct start *start, const struct kube_mount *mount)
{
	if (mount)
		return is_read_only(start, mount) ? "a read-only volume is mounted there" : NULL;
	if (start->container->has_read_only_root)
		return "the container has readOnlyRootFilesystem";
	if (start->user != 0 && start->user != CONSUL_USER)
		return "the container runs neither as root nor as the user consul (100)";
	return NULL;
}

/* An empty volume would hide the files that another image has in the directory. */
static bool blame_local_config(const struct start *start, struct spec_lookup *lookup)
{
	const struct kube_mount *mount = kube_container_mount(start->container, start->config_dir);
	const char *obstacle = obstacle_to_writing(start, mount);
	const bool is_empty = !mount && str_equal(start->config_dir, SPEC_CONFIG_DIR) &&
	                      agent_command_is_official(start->container->image);

	if (!obstacle || !agent_command_has_variable(&start->command, "CONSUL_LOCAL_CONFIG") ||
	    str_equal(agent_command_variable(&start->command, "CONSUL_LOCAL_CONFIG"), ""))
		return false;
	lookup->cause = xasprintf("the image's entry point writes CONSUL_LOCAL_CONFIG to %s/local.json, but %s",
	                          start->config_dir, obstacle);
	lookup->fix = is_empty ? SPEC_FIX_CONFIG_DIR : SPEC_FIX_TEMPLATE;
	return true;
}

/* Returns the step that fails, as a new string, or NULL. The root of a new volume belongs to the user root. */
static char *failing_step(const struct start *start)
{
	const char *const directories[] = { start->data_dir, start->config_dir };

	if (start->user != 0)
		return xasprintf("switch to the user consul, because only root may do that, and runAsUser is %" PRId64,
		                 start->user);
	if (start->container->lacks_setuid)
		return xstrdup(
		    "switch to the user consul, because the container drops the capability SETUID or SETGID");
	ARRAY_FOR_EACH (directory, directories, ARRAY_SIZE(directories)) {
		const struct kube_mount *mount = kube_container_mount(start->container, *directory);

		if (is_read_only(start, mount))
			return xasprintf("change the owner of %s, because a read-only volume is mounted there",
			                 *directory);
		if (mount && start->container->lacks_chown)
			return xasprintf("change the owner of %s, because the container drops the capability CHOWN",
			                 *directory);
	}
	if (start->container->has_read_only_root &&
	    agent_command_has_variable(&start->command, "CONSUL_ALLOW_PRIVILEGED_PORTS"))
		return xstrdup("run setcap for CONSUL_ALLOW_PRIVILEGED_PORTS, because the container has "
		               "readOnlyRootFilesystem");
	return NULL;
}

bool entry_point_find_obstacle(const struct kube_pod *pod, const struct kube_container *container,
                               struct spec_lookup *lookup)
{
	struct start start = { .pod = pod, .container = container };
	_cleanup_free_ char *step = NULL;

	agent_command_read(container, NULL, &start.command);
	start.user = container->has_user ? container->user : pod->user;
	start.config_dir = directory_of(&start, "CONSUL_CONFIG_DIR", SPEC_CONFIG_DIR);
	start.data_dir = directory_of(&start, "CONSUL_DATA_DIR", "/consul/data");
	if (runs(container, &start.command) && !blame_local_config(&start, lookup) &&
	    entry_point_manages_permissions(container, &start.command))
		step = failing_step(&start);
	if (step)
		entry_point_blame_permissions(step, lookup);
	agent_command_release(&start.command);
	return lookup->cause != NULL;
}
