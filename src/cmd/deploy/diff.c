/* `diff` and --diff: all that a run would change. */
#include "consul/manifest/diff.h"

#include <inttypes.h>

#include "cmd/screen/deploy.h"
#include "consul/manifest/merge.h"
#include "consul/model/errors/permission_error.h"
#include "run.h"
#include "util/mem.h"
#include "util/str.h"

bool deploy_may_only_read(struct deploy_run *run, struct err *err)
{
	_cleanup_free_ char *user = err->kind == ERR_FORBIDDEN ? permission_error_user(err) : NULL;

	if (!user || run->options->mode != DEPLOY_DIFF)
		return false;
	run->is_predicted = true;
	err_release(err);
	return true;
}

int deploy_test_object(struct deploy_run *run, const struct deploy_plan *plan, struct apply_object *object,
                       struct err *err)
{
	struct apply_options options = deploy_apply_options(run, plan, APPLY_ON_SERVER);

	if (apply_send(run->cluster->client, object, &options, err) == 0)
		return 0;
	if (!deploy_may_only_read(run, err))
		return -1;
	object->result = merge_predict(object->json, object->live);
	if (object->live && cJSON_Compare(object->result, object->live, true))
		object->change = APPLY_UNCHANGED;
	return 0;
}

static void add_list(const struct deploy_run *run, const char *title, const struct strv *lines, struct buf *out)
{
	if (lines->count == 0)
		return;
	buf_addf(out, "%s\n", title);
	for (size_t i = 0; i < lines->count; i++)
		cmd_add_linef(out, &run->context->output_term, "    ", "  %s", lines->items[i]);
}

/* ---------------------------------------------------------------------------------------------- objects */

static int add_objects(struct deploy_run *run, struct deploy_plan *plan, struct buf *out, bool *ret_differs,
                       struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	ARRAY_FOR_EACH (object, plan->objects.items, plan->objects.count) {
		if (object->create_only && object->live)
			continue;
		if (deploy_test_object(run, plan, object, err) < 0)
			return -1;
		if (object->create_only && !object->result) {
			cmd_notify(run->context, "%s exists and cannot be read: it is not changed", object->resource);
			continue;
		}
		/* No apply changes that: the servers are added or removed after it. */
		if (object == deploy_plan_set(plan) && deploy_scales(run, plan))
			json_set(json_member(object->result, "spec"), "replicas", json_int(run->options->replicas));
		*ret_differs |= difference_add(object->resource, object->live, object->result, &text);
	}
	difference_screen_add(buf_text(&text), &run->context->output_term, out);
	return 0;
}

static int plan_license(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	bool changes = false;

	if (run->request.license && deploy_update_license(run->cluster->client, &run->request, true,
	                                                  deploy_deadline_ms(run), &changes, err) < 0)
		return -1;
	if (changes)
		strv_addf(&plan->changes, "secret/%s-license: another license", run->request.name);
	return 0;
}

/* ---------------------------------------------------------------------------------------------- servers */

/*
 * The pods that do not have the current template, or (changes) the future one. next: its revision; NULL: a new one.
 */
static int list_old(struct deploy_run *run, const char *set_name, bool changes, const char *next, struct strv *names,
                    struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	int status = deploy_observe(run, set_name, &state, err);

	for (size_t i = 0; status == 0 && i < state.server_count; i++) {
		const struct server *server = &state.servers[i];
		const char *newest = changes ? next : state.set.update_revision;

		if (server->has_pod && (!newest || !str_equal(server->pod.revision, newest)))
			strv_take(names, str_visible(server->name, 0));
	}
	return status;
}

static const char *apart_from(const struct deploy_round *round)
{
	return !volumes_plan_is_empty(&round->volumes.plan) ? "apart from the volumes, " : "";
}

static int add_restarts(struct deploy_run *run, const struct deploy_round *round, const struct apply_object *set,
                        struct buf *out, bool *ret_differs, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (list_old(run, json_string_at(set->json, "metadata.name"), difference_restarts(set->live, set->result),
	             plan->going_back_to, &names, err) < 0)
		return -1;
	list = strv_join(&names, ", ", " and ");
	*ret_differs |= names.count > 0;
	if (names.count > 0)
		buf_addf(out, "to be replaced, one at a time, the leader last: %s\n", list);
	else if (!plan->unfinished)
		buf_addf(out, "%sno server is restarted\n",
		         round->volumes.plan.replaced.count > 0
		             ? "servers with a new volume are replaced; apart from them, "
		             : apart_from(round));
	if (plan->unfinished)
		cmd_add_line(
		    out, &run->context->output_term,
		    "these are the objects of the first stage; the servers are replaced again after that, until "
		    "TLS, ACLs and the version are as requested",
		    "");
	return 0;
}

static void add_scaling(const struct deploy_run *run, const struct deploy_plan *plan, struct buf *out)
{
	const int64_t present = deploy_present_size(plan), wanted = run->options->replicas;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (int64_t ordinal = present; ordinal < wanted; ordinal++)
		strv_addf(&names, "%s-%" PRId64, run->request.name, ordinal);
	for (int64_t ordinal = present - 1; ordinal >= wanted; ordinal--)
		strv_addf(&names, "%s-%" PRId64, run->request.name, ordinal);
	list = strv_join(&names, ", ", " and ");
	cmd_add_linef(out, &run->context->output_term, "  ", "to be %s at the end, one at a time: %s%s",
	              wanted > present ? "added" : "removed", list, wanted > present ? "" : "; their claims stay");
}

int deploy_show_difference(struct deploy_run *run, struct deploy_round *round, bool *ret_differs, struct err *err)
{
	const bool changes_volumes = !volumes_plan_is_empty(&round->volumes.plan);
	struct deploy_plan *plan = &round->plan;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	bool differs = false;

	if (plan_license(run, plan, err) < 0 || add_objects(run, plan, &out, &differs, err) < 0)
		return -1;
	add_list(run, "In short:", &plan->changes, &out);
	if (!differs && (plan->changes.count == 0 || changes_volumes))
		buf_addf(&out, "%sno object would change\n", apart_from(round));
	differs |= plan->changes.count > 0 || plan->unfinished || changes_volumes;
	for (size_t i = 0; i < plan->objects.count; i++)
		if (deploy_is_cluster(plan, &plan->objects.items[i]) &&
		    add_restarts(run, round, &plan->objects.items[i], &out, &differs, err) < 0)
			return -1;
	if (deploy_scales(run, plan))
		add_scaling(run, plan, &out);
	add_list(run, "The file does not have these keys, and the cluster keeps them:", &plan->unsaid, &out);
	add_list(run, "Neither the values nor the defaults have these, and deploy leaves them alone:", &plan->kept,
	         &out);
	fputs(buf_text(&out), run->context->output);
	fflush(run->context->output);
	if (run->is_predicted)
		cmd_notify(
		    run->context,
		    "Warning: you may only read, so the API server has not tested this. Not checked: its defaults, "
		    "admission%s.",
		    changes_volumes
		        ? ", whether new volumes can be made, and whether claims can expand; if not, they are replaced"
		        : "");
	*ret_differs = differs;
	return 0;
}
