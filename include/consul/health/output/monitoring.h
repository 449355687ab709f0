/* consul/health/output/monitoring.h - a cluster's health in the formats of monitoring systems. Pure. */
#ifndef CONSUL_HEALTH_OUTPUT_MONITORING_H
#define CONSUL_HEALTH_OUTPUT_MONITORING_H

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "util/buf.h"

/*
 * A cluster's health as the one line of a monitoring plugin: what `health -o nagios` prints.
 *
 * Status words, exit codes and performance data are those of the Monitoring Plugins Development Guidelines
 * (https://www.monitoring-plugins.org/doc/guidelines.html):
 *
 *     CONSUL WARNING - consul/consul: 2/3 voters · leader consul-0 · …; CON201 consul-1 does not answer | voters=3;;;0 …
 *
 * The performance data, each with its thresholds as label=value;warn;crit;min;max:
 *
 * replicas          that the StatefulSet wants
 * answered          servers that answered; fewer than replicas warn
 * voters            in raft's peer set
 * live_voters       fewer than voters warn, fewer than the quorum are critical
 * tolerance         further failures that the cluster survives
 * leader            1, or 0 if the servers do not agree on one
 * lag               log entries that the server furthest behind the leader lacks
 * findings          of warning or worse
 * client_faults     findings that say that clients are failing now; omitted if the installation has only servers
 * certificate_days  whole days until the first certificate expires; negative after that
 *
 * Values that are not known are left out.
 */

/* In the order of the exit codes. */
enum nagios_status { NAGIOS_OK, NAGIOS_WARNING, NAGIOS_CRITICAL, NAGIOS_UNKNOWN };

/* HEALTHY, DEGRADED, CRITICAL. UNKNOWN, that no server answers, is critical, too. */
enum nagios_status nagios_status_of(enum verdict verdict);

/* Returns the line without its end, in UTF-8, as a new string. With fails_on_clients, a client fault is a WARNING. */
char *health_nagios(const struct cluster_state *state, const struct assessment *assessment, bool fails_on_clients)
	__attribute__((warn_unused_result));

/* The same if the cluster could not be checked (NAGIOS_UNKNOWN). New string. */
char *health_nagios_unknown(const char *message) __attribute__((warn_unused_result));

/*
 * A cluster's health as OpenMetrics text 1.0: what `health -o openmetrics` prints.
 *
 * https://github.com/OpenObservability/OpenMetrics/blob/v1.0.0/specification/OpenMetrics.md. Each family has TYPE and
 * HELP, and UNIT if it has one; families without a known value are left out; "# EOF" is the end. Every sample has the labels
 * namespace and statefulset; those of one server also have the label server.
 *
 * All are gauges and counters: Prometheus' older text format, which node_exporter's textfile collector and the push gateway
 * read, has no stateset and no info.
 *
 * A new family is a row in the table of monitoring.c. As in consul/health/output/json.h, families keep their name and
 * meaning.
 */

/* assessment is of this state. */
void health_metrics(const struct cluster_state *state, const struct assessment *assessment, struct buf *out);

#endif
