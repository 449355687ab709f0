#include "consul/model/start_blocker.h"

#include <stdlib.h>

#include "consul/model/tls/encryption.h"
#include "kube/objects/template.h"
#include "util/mem.h"

#define NOT_CHECKED "could not fully check whether new pods can start: "

struct start_blocker *start_blockers_add(struct start_blockers *blockers, enum start_blocker_kind kind,
                                         enum start_blocker_cause cause, const char *format, ...)
{
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);

	*ARRAY_PUSH(blockers->items, blockers->count) =
	    (struct start_blocker){ .kind = kind, .cause = cause, .text = str_visible(text, 0) };
	return &blockers->items[blockers->count - 1];
}

void start_blockers_add_missing(struct start_blockers *blockers, const struct kube_need *need)
{
	const enum start_blocker_kind kind = need->for_variables ? BLOCKER_CONTAINER : BLOCKER_POD;
	char *object = xasprintf("%s/%s", need->kind, need->name);
	struct start_blocker *blocker =
	    start_blockers_add(blockers, kind, BLOCKED_BY_MISSING_OBJECT, "%s does not exist", object);

	blocker->object = object;
	blocker->hint = xstrdup("recreate it first; for instructions: kubectl consul explain object-missing");
}

bool start_blocker_is_fixed_by_deploy(const struct start_blocker *blocker, const struct kube_statefulset *set)
{
	_cleanup_free_ char *account = xasprintf("serviceaccount/%s", set->name);
	_cleanup_free_ char *config = xasprintf("configmap/%s-server", set->name);

	return statefulset_is_ours(set) && (str_equal(blocker->object, account) || str_equal(blocker->object, config));
}

void start_blockers_unchecked(const struct start_blockers *blockers, const struct start_blockers *more,
                              struct strv *lines)
{
	_cleanup_(gaps_release) struct gaps gaps = { 0 };
	_cleanup_strv_ struct strv rights = STRV_INIT;
	_cleanup_free_ char *joined = NULL;

	gaps_add_all(&gaps, &blockers->gaps);
	if (more)
		gaps_add_all(&gaps, &more->gaps);
	ARRAY_FOR_EACH (gap, gaps.items, gaps.count)
		if (gap->reason == GAP_DENIED)
			strv_add(&rights, gap->subject);
	joined = strv_join(&rights, ", ", " and ");
	if (rights.count > 0)
		strv_addf(lines, NOT_CHECKED "no permission to %s", joined);
	ARRAY_FOR_EACH (gap, gaps.items, gaps.count)
		if (gap->reason != GAP_DENIED)
			strv_addf(lines, NOT_CHECKED "cannot %s: %s", gap->subject, gap->err.message);
}

void start_blockers_release(struct start_blockers *blockers)
{
	ARRAY_FOR_EACH (blocker, blockers->items, blockers->count) {
		free(blocker->server);
		free(blocker->object);
		free(blocker->text);
		free(blocker->hint);
	}
	free(blockers->items);
	gaps_release(&blockers->gaps);
	*blockers = (struct start_blockers){ 0 };
}
