/*
 * consul/health/output_metrics.h - a cluster's health as OpenMetrics text 1.0: what `health -o openmetrics` prints. Pure.
 *
 * https://github.com/OpenObservability/OpenMetrics/blob/v1.0.0/specification/OpenMetrics.md. Each family has TYPE and
 * HELP, and UNIT if it has one; families without a known value are left out; "# EOF" is the end. Every sample has the labels
 * namespace and statefulset; those of one server also have the label server.
 *
 * All are gauges and counters: Prometheus' older text format, which node_exporter's textfile collector and the push gateway
 * read, has no stateset and no info.
 *
 * A new family is a row in the table of output_metrics.c. As in consul/health/output_json.h, families keep their name and
 * meaning.
 */
#ifndef CONSUL_HEALTH_OUTPUT_METRICS_H
#define CONSUL_HEALTH_OUTPUT_METRICS_H

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "util/buf.h"

/* assessment is of this state. */
void health_metrics(const struct cluster_state *state, const struct assessment *assessment, struct buf *out);

#endif
