/*
 * Serves the scripted cluster of support/catalog.h until it is ended, and writes its kubeconfig to standard output:
 *
 *     catalog COUNT PER_NODE
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "support/catalog.h"
#include "util/mem.h"

int main(int argc, char **argv)
{
	struct catalog_script script = { 0 };
	_cleanup_free_ char *kubeconfig = NULL;

	if (argc != 3) {
		fprintf(stderr, "usage: %s COUNT PER_NODE\n", argv[0]);
		return 2;
	}
	script.count = strtoul(argv[1], NULL, 10);
	script.per_node = strtoul(argv[2], NULL, 10);
	kubeconfig = cluster_kubeconfig(catalog_start(&script, NULL));
	fputs(kubeconfig, stdout);
	fclose(stdout);
	pause();
	return 0;
}
