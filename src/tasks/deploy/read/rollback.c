#include "rollback.h"

#include "tasks/deploy/read/last_run.h"
#include "consul/manifest/manifest.h"
#include "consul/manifest/values.h"
#include "consul/model/journal/journal.h"
#include "kube/objects/revisions.h"
#include "kube/rest/resource.h"
#include "recreate.h"

/* This struct describes one ControllerRevision. All members are zero if the revision is missing. */
struct revision {
	const char *name;
	cJSON *set;
	cJSON *values; /* The run values, or NULL if they cannot be read. */
	enum manifest_tls tls;
	enum manifest_acls acls;
	bool lacks_config; /* The pods need a configuration that the ConfigMap no longer has. */
};

static void revision_release(struct revision *revision)
{
	cJSON_Delete(revision->set);
	cJSON_Delete(revision->values);
}

/*
 * Replaces the values that do not affect the pods with the current ones. A revision cannot tell what they were, because
 * Kubernetes does not update its annotations.
 */
static void keep_other_values(const struct deploy_existing *existing, cJSON *values)
{
	json_set(values, "values", values_going_back(json_get(values, "values"), existing->values));
}

/*
 * Returns the values with which the revision was last used if the StatefulSet records them, or NULL. Kubernetes reuses
 * a revision for an equal template, so the revision's own annotation may be from an earlier use.
 */
static cJSON *recorded_values(const struct deploy_existing *existing, const char *revision)
{
	const struct unfinished_change change = unfinished_deploy_of(existing->set);

	if (revision && str_equal(revision, change.goal.revision))
		return run_values_of(existing->set, existing->config);
	return last_run_began_at(existing, revision) ? last_run_previous(existing) : NULL;
}

static struct revision revision_of(const struct deploy_existing *existing, const cJSON *json)
{
	struct revision revision = { .name = json_string_at(json, "metadata.name") };
	const bool is_shared = json_get(existing->shared, "datacenter");
	const cJSON *config = is_shared ? existing->shared : existing->config;
	_cleanup_json_ cJSON *own = NULL;

	if (!json)
		return revision;
	revision.set = kube_revision_set(json);
	own =
	    cJSON_Parse(json_string_at(revision.set, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SERVER));
	revision.tls = manifest_tls_of(own ? own : config);
	revision.acls = manifest_acls_of(own ? own : config);
	revision.lacks_config = !own && !is_shared;
	revision.values = run_values_of(revision.set, config);
	if (revision.values) {
		_cleanup_json_ cJSON *recorded = recorded_values(existing, revision.name);

		if (recorded)
			json_set(revision.values, "values", cJSON_DetachItemFromObject(recorded, "values"));
		json_set(revision.values, "tls", json_bool(revision.tls != MANIFEST_TLS_OFF));
		keep_other_values(existing, revision.values);
	}
	return revision;
}

/* Returns whether the revision's pods have these run values. */
static bool has_values(const struct deploy_existing *existing, const struct revision *revision, const cJSON *values)
{
	_cleanup_json_ cJSON *of_pods = cJSON_Duplicate(values, true);

	keep_other_values(existing, of_pods);
	return !manifest_tls_is_changing(revision->tls) && json_equal(revision->values, of_pods);
}

/*
 * Returns the values of the newest revision that was not a stage of the last run, or NULL. The policy "allow" between
 * no ACLs and "deny" may have been a stage or a separate run. It counts as a stage, so that a guess never opens the
 * cluster to requests without a token.
 */
static cJSON *find_earlier_values(const struct deploy_existing *existing, const cJSON *list, const cJSON *present)
{
	const bool denies = manifest_acls_of(existing->config) == MANIFEST_ACLS_DENY;
	const cJSON *json = kube_revision_previous(list, existing->set);

	if (json &&
	    str_equal(json_string_at(json, "metadata.name"), json_string_at(existing->set, "status.updateRevision")))
		return cJSON_Duplicate(present, true);
	while (json) {
		const cJSON *next = kube_revision_before(list, existing->set, json);
		_cleanup_(revision_release) struct revision revision = revision_of(existing, json);
		_cleanup_(revision_release) struct revision older = revision_of(existing, next);
		const bool leads_to_deny = denies && revision.acls == MANIFEST_ACLS_ALLOW && next && !older.acls;
		const bool is_present =
		    revision.tls == manifest_tls_of(existing->config) && has_values(existing, &revision, present);

		if (revision.values && !manifest_tls_is_changing(revision.tls) && !leads_to_deny && !is_present)
			return TAKE(revision.values);
		json = next;
	}
	return NULL;
}

static cJSON *template_without_restart(const cJSON *set)
{
	cJSON *template = json_copy_at(set, "spec.template");
	cJSON *metadata = json_member(template, "metadata");

	cJSON_DeleteItemFromObject(metadata, "creationTimestamp");
	cJSON_DeleteItemFromObject(json_member(metadata, "annotations"), "kubectl.kubernetes.io/restartedAt");
	return template;
}

static bool templates_differ(const cJSON *earlier_set, const cJSON *set)
{
	_cleanup_json_ cJSON *then = template_without_restart(earlier_set), *now = template_without_restart(set);

	return !json_equal(then, now);
}

/* Returns whether the last change was an edit of the pod template that no values express, such as `kubectl set env`. */
static bool was_edited(const struct deploy_existing *existing, const struct revision *previous, const cJSON *present)
{
	return !last_run_is_unfinished(existing->set) && has_values(existing, previous, present) &&
	       templates_differ(previous->set, existing->set);
}

/* Returns whether the newest revision is an edit of the template that a failed run has applied. */
static bool was_edited_during_rollout(const struct deploy_existing *existing, const cJSON *list)
{
	const cJSON *json =
	    kube_revision_named(list, existing->set, json_string_at(existing->set, "status.updateRevision"));
	_cleanup_(revision_release) struct revision newest = revision_of(existing, json);
	_cleanup_(revision_release) struct revision applied =
	    revision_of(existing, json ? kube_revision_before(list, existing->set, json) : NULL);

	return applied.values && applied.tls == newest.tls && json_equal(applied.values, newest.values) &&
	       templates_differ(applied.set, newest.set);
}

/*
 * Chooses the revision's exact template instead of a newly rendered one, if it has the wanted values and is one step
 * away. Servers that a failed rollout has not reached then do not restart, whatever was edited in their template.
 */
static void restore_exactly(struct deploy_existing *existing, const struct revision *revision)
{
	if (!has_values(existing, revision, existing->earlier.values) || revision->lacks_config ||
	    manifest_next_tls(manifest_tls_of(existing->config), revision->tls) != revision->tls ||
	    (revision->acls && !manifest_acls_of(existing->config)))
		return;
	existing->earlier.name = xstrdup(revision->name);
	existing->earlier.template = json_copy_at(revision->set, "spec.template");
}

/* Continues an interrupted rollback, which must not be undone by the next one. Returns false if there is none. */
static bool resume(struct deploy_existing *existing, const cJSON *list)
{
	const struct unfinished_change change = unfinished_deploy_of(existing->set);
	const char *name = str_is_empty(change.goal.revision) ? NULL : change.goal.revision;
	_cleanup_(revision_release) struct revision revision =
	    revision_of(existing, kube_revision_named(list, existing->set, name));

	existing->earlier.values =
	    name ? run_values_of(existing->set, existing->config) : last_run_rollback_goal(existing);
	if (name) {
		existing->earlier.drops_edit = templates_differ(revision.set, existing->set);
		restore_exactly(existing, &revision);
	}
	return existing->earlier.values != NULL;
}

/*
 * Returns the revision from before the last change. If a failed run and then an edit have each added a revision, that
 * is the revision from before the run.
 */
static const cJSON *find_previous(const struct deploy_existing *existing, const cJSON *list)
{
	const cJSON *previous = kube_revision_previous(list, existing->set);
	const cJSON *older = previous ? kube_revision_before(list, existing->set, previous) : NULL;
	const bool is_edited = last_run_is_unfinished(existing->set) && last_run_has_failed(existing->set) &&
	                       was_edited_during_rollout(existing, list);
	const bool has_run = str_equal(json_string_at(previous, "metadata.name"),
	                               json_string_at(existing->set, "status.currentRevision"));

	return is_edited && !has_run && last_run_began_at(existing, json_string_at(older, "metadata.name")) ? older
	                                                                                                    : previous;
}

static void choose(struct deploy_existing *existing, const cJSON *list)
{
	_cleanup_(revision_release) struct revision previous = revision_of(existing, find_previous(existing, list));
	_cleanup_json_ cJSON *present = run_values_of(existing->set, existing->config);
	_cleanup_json_ cJSON *values = last_run_previous(existing);
	const struct unfinished_change change = unfinished_deploy_of(existing->set);
	const bool is_rolling = manifest_is_rolling(existing->set);
	const bool has_failed = is_rolling || json_int_at(existing->set, "status.readyReplicas", 0) <
	                                          json_int_at(existing->set, "status.replicas", 0);

	/* The last deploy has paused before its first change. */
	if (deploy_has_pause_mark(existing) && !change.has_applied && !change.goal.is_rollback &&
	    !change.has_later_run) {
		existing->earlier.values = TAKE(present);
		existing->earlier.undoes = UNDOES_PAUSE;
		return;
	}
	/*
	 * Like every deploy, a rollback keeps a working edit that has followed the last run. Without a record of that
	 * run, the edit may itself be the last run: `deploy -f`.
	 */
	if ((has_failed || !values) && was_edited(existing, &previous, present)) {
		existing->earlier.values = TAKE(present);
		existing->earlier.undoes = UNDOES_EDIT;
		existing->earlier.drops_edit = true;
		restore_exactly(existing, &previous);
		return;
	}
	existing->earlier.drops_edit = is_rolling && was_edited_during_rollout(existing, list);
	existing->earlier.values = values ? TAKE(values) : find_earlier_values(existing, list, present);
	if (existing->earlier.values && is_rolling && !has_values(existing, &previous, present))
		restore_exactly(existing, &previous);
}

int deploy_read_earlier(const struct deploy_source *source, const struct deploy_request *request,
                        struct deploy_existing *existing, struct err *err)
{
	_cleanup_free_ char *selector = xasprintf(SERVER_SELECTOR "%s", request->name);
	_cleanup_free_ char *lease = journal_lease_name(request->name);
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };

	strv_take(&reads.paths, kube_selector_path(KUBE_REVISIONS, request->namespace_name, selector));
	strv_take(&reads.paths, kube_object_path(KUBE_LEASES, request->namespace_name, lease));
	if (deploy_reads_send(&reads, source, err) < 0 || err_move(err, &reads.calls[0].err) < 0)
		return err_wrap(err, "cannot list controllerrevisions of statefulset \"%s\"", request->name);
	existing->earlier.lease = TAKE(reads.calls[1].json);
	if (resume(existing, reads.calls[0].json)) {
		existing->earlier.undoes = UNDOES_REST;
		return 0;
	}
	if (json_int_at(existing->set, "status.observedGeneration", 0) <
	    json_int_at(existing->set, "metadata.generation", 0)) {
		err_set(err, ERR_UNAVAILABLE, "Kubernetes has not yet processed the last change to statefulset \"%s\"",
		        request->name);
		return err_hint(err, "try again in a moment; if the problem persists, check kube-controller-manager");
	}
	choose(existing, reads.calls[0].json);
	if (existing->earlier.values)
		return 0;
	return err_set(err, ERR_NOT_FOUND,
	               "found no earlier values of statefulset.apps/%s, so there is nothing to roll back",
	               request->name);
}
