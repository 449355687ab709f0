/*
 * consul/observe/start/read.h - reads the facts that decide whether a pod can start (consul/model/start_facts.h). It
 * changes nothing, because the test pod is created only as a dry run.
 *
 * All RBAC permissions are optional. Depending on the topics, the reader uses get on the referenced objects, on the
 * namespace and on persistentvolumes, create and list on pods, and list on resourcequotas, networkpolicies, nodes,
 * storageclasses and persistentvolumes. For START_HOST_PORTS, it also lists the pods of all namespaces.
 */
#ifndef CONSUL_OBSERVE_START_READ_H
#define CONSUL_OBSERVE_START_READ_H

#include "consul/model/start_facts.h"
#include "kube/objects/dry_run_pod.h"
#include "kube/rest/batch.h"

#define START_CANNOT_CHECK "cannot check whether new pods can start"

/*
 * Reads the facts for the question's topics into ret_facts, which must be all zeros, and which the caller releases even
 * after a failure. The requests run together with those that run->batch already has, and none is sent twice. The
 * function blocks until the batch has finished. It records a failed request as a gap, and fails only when interrupted.
 */
int start_facts_read(struct kube_dry_run *run, const struct start_question *question, struct start_facts *ret_facts,
		     struct err *err) __attribute__((warn_unused_result));

/*
 * Fails if a request had a transient error. A command calls this before it stops a pod. After a missing permission, the
 * affected check is skipped, but doing the same after a transient error could hide a reason why the pod cannot start.
 * Errors for nodes, PersistentVolumes and the pods of all namespaces are ignored, because in a large cluster these
 * requests might time out on every attempt.
 */
int start_facts_check_answered(const struct start_facts *facts, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns the fact for a list that the caller has requested itself, and adds its gap to facts->gaps. `request` is a
 * static string such as "list pods".
 */
struct start_fact start_facts_take_list(struct start_facts *facts, const struct kube_call *call, const char *request);

#endif
