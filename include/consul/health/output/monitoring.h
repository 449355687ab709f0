/*
 * consul/health/output/monitoring.h - formats a cluster's health for monitoring systems. This module sends no requests.
 */
#ifndef CONSUL_HEALTH_OUTPUT_MONITORING_H
#define CONSUL_HEALTH_OUTPUT_MONITORING_H

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "util/buf.h"

/*
 * `health -o nagios` prints a cluster's health as the single output line of a monitoring plugin.
 *
 * The status words, exit codes and performance data follow the Monitoring Plugins Development Guidelines
 * (https://www.monitoring-plugins.org/doc/guidelines.html):
 *
 *     CONSUL WARNING - consul/consul: 2/3 voters · leader consul-0 · …; CON201 consul-1 … | voters=3;;;0 …
 *
 * Each item of performance data has the form label=value;warn;crit;min;max:
 *
 * replicas          The desired number of servers in the StatefulSet.
 * answered          The servers that responded. Fewer than replicas is a warning.
 * voters            The voters in the Raft peer set.
 * live_voters       Fewer than voters is a warning, and fewer than the quorum is critical.
 * tolerance         How many more failures the cluster survives.
 * leader            1, or 0 if the servers do not agree on a leader.
 * lag               The largest number of log entries that a server is behind the leader.
 * findings          The findings of severity warning or worse.
 * client_faults     The findings that report failing clients. Omitted if the installation has only servers.
 * certificate_days  The whole days until the first certificate expires. Negative after it has expired.
 *
 * Unknown values are omitted.
 */

/* The values are the exit codes of a monitoring plugin. */
enum nagios_status { NAGIOS_OK, NAGIOS_WARNING, NAGIOS_CRITICAL, NAGIOS_UNKNOWN };

/*
 * Maps HEALTHY to OK, DEGRADED to WARNING, and CRITICAL to CRITICAL. The verdict UNKNOWN, which means that no server
 * responded, also maps to CRITICAL.
 */
enum nagios_status nagios_status_of(enum verdict verdict);

/*
 * Returns the output line in UTF-8, without a newline. If fails_on_clients is true, a client fault turns OK into
 * WARNING. The caller frees the string.
 */
char *health_nagios(const struct cluster_state *state, const struct assessment *assessment, bool fails_on_clients)
	__attribute__((warn_unused_result));

/* Returns the output line for a cluster that could not be checked (NAGIOS_UNKNOWN). The caller frees the string. */
char *health_nagios_unknown(const char *message) __attribute__((warn_unused_result));

/*
 * `health -o openmetrics` prints a cluster's health in the OpenMetrics 1.0 text format:
 * https://github.com/OpenObservability/OpenMetrics/blob/v1.0.0/specification/OpenMetrics.md
 *
 * Each metric family has TYPE and HELP lines, and a UNIT line if it has a unit. Families without a known value are
 * omitted. The output ends with "# EOF". Every sample has the label namespace, and a label that is named after the
 * kind of workload, usually statefulset. Samples about one server also have the label server.
 *
 * All families are gauges or counters, because the older Prometheus text format has no stateset or info type.
 * node_exporter's textfile collector and the Pushgateway read that older format.
 *
 * To add a family, add a row to the table in monitoring.c. Like the fields in consul/health/output/json.h, existing
 * families keep their names and meanings.
 */

/* Appends the metrics for a state and its assessment to out. */
void health_metrics(const struct cluster_state *state, const struct assessment *assessment, struct buf *out);

#endif
