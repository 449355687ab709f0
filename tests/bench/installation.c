/*
 * Serves a scripted cluster with agents, an injector and mesh pods (support/installation.h) until it is ended, and
 * writes its kubeconfig to standard output:
 *
 *     installation MESH_PODS
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "support/installation.h"
#include "util/mem.h"

int main(int argc, char **argv)
{
	static const struct scripted_workload workloads[] = {
		{ .name = "agents", .component = "client", .desired = 50 },
		{ .name = "injector", .component = "connect-injector", .desired = 2 },
		{ 0 },
	};
	static struct installation_script script = { .workloads = workloads, .failure_policy = "Fail" };
	_cleanup_free_ char *kubeconfig = NULL;
	struct cluster *cluster;

	if (argc != 2) {
		fprintf(stderr, "usage: %s MESH_PODS\n", argv[0]);
		return 2;
	}
	script.mesh_pods = strtoul(argv[1], NULL, 10);
	cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	installation_add(cluster, &script);
	kubeconfig = cluster_kubeconfig(cluster);
	fputs(kubeconfig, stdout);
	fclose(stdout);
	pause();
	return 0;
}
