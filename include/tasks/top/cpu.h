/* tasks/top/cpu.h - measures the CPU usage of the servers' containers, by reading their cgroups through exec. */
#ifndef TASKS_TOP_CPU_H
#define TASKS_TOP_CPU_H

#include "tasks/top/raft_files.h"

/* Initialize this struct to zero. The usage is known after two readings. */
struct cpu_usage {
	bool is_known;
	uint64_t millicores; /* the average between the last two readings */
	double used_s;       /* the container's CPU time at the last reading */
	double uptime_s;     /* the node's uptime at the last reading; 0 before the first */
};

/*
 * Takes a reading in each running server whose files could be read. `usages` has one element for each item of
 * `volumes`. Blocks, and fails only when interrupted.
 */
int cpu_read(const struct consul_cluster *cluster, const struct raft_volumes *volumes, struct cpu_usage *usages,
	     struct err *err) __attribute__((warn_unused_result));

/* Adds a reading of the form "UPTIME_SECONDS CPU_NANOSECONDS", and ignores invalid text. Sends no requests. */
void cpu_take_reading(struct cpu_usage *usage, const char *text);

#endif
