#include "tasks/top/cpu.h"

#include <stdlib.h>

#include "consul/agent/pod_command.h"

enum { CORES_MAX = 100000 };

/* The time comes from the node, so the latency of exec does not matter. cgroup v1 has cpuacct, and v2 has cpu.stat. */
static const char script[] =
    "cd /sys/fs/cgroup && read -r t l </proc/uptime || exit\n"
    "if [ -r cpuacct/cpuacct.usage ]; then read -r n <cpuacct/cpuacct.usage; echo \"$t $n\"; exit; fi\n"
    "while read -r k n; do [ \"$k\" != usage_usec ] || echo \"$t ${n}000\"; done <cpu.stat\n";

void cpu_take_reading(struct cpu_usage *usage, const char *text)
{
	char *rest;
	const double uptime_s = strtod(text, &rest);
	const double used_s = strtod(rest, NULL) / 1e9;

	if (uptime_s <= usage->uptime_s || used_s <= 0)
		return;
	if (usage->uptime_s > 0) {
		/* The counter goes back if the container has restarted. */
		const double cores = (used_s - usage->used_s) / (uptime_s - usage->uptime_s);

		usage->is_known = cores >= 0 && cores < CORES_MAX;
		usage->millicores = usage->is_known ? (uint64_t)(1000 * cores) : 0;
	}
	usage->uptime_s = uptime_s;
	usage->used_s = used_s;
}

int cpu_read(const struct consul_cluster *cluster, const struct raft_volumes *volumes, struct cpu_usage *usages,
             struct err *err)
{
	_cleanup_free_ struct pod_command *commands = xcalloc(volumes->count + 1, sizeof(*commands));
	int status;

	for (size_t i = 0; i < volumes->count; i++) {
		const struct raft_files *files = &volumes->items[i];

		if (files->server && server_is_running(files->server) && !err_is_set(&files->err))
			commands[i] = pod_script(files->server, script, NULL);
	}
	status =
	    pod_run_all(cluster->client, commands, volumes->count, cluster_deadline(cluster, REQUEST_VERDICT), err);
	for (size_t i = 0; i < volumes->count; i++) {
		if (commands[i].server && commands[i].exit_code == 0)
			cpu_take_reading(&usages[i], buf_text(&commands[i].output));
		pod_command_release(&commands[i]);
	}
	return status;
}
