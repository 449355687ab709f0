#include "consul/model/start_blocker.h"

#include <stdlib.h>

#include "util/mem.h"

#define NOT_CHECKED "could not fully check whether new pods can start: "

struct start_blocker *start_blockers_add(struct start_blockers *blockers, enum start_blocker_kind kind,
                                         const char *format, ...)
{
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);

	*ARRAY_PUSH(blockers->items, blockers->count) =
	    (struct start_blocker){ .kind = kind, .text = str_visible(text, 0) };
	return &blockers->items[blockers->count - 1];
}

static void add_each_once(struct strv *list, const struct strv *more)
{
	for (size_t i = 0; i < more->count; i++)
		strv_add_once(list, more->items[i]);
}

void start_blockers_unchecked(const struct start_blockers *blockers, const struct start_blockers *more,
                              struct strv *lines)
{
	_cleanup_strv_ struct strv rights = STRV_INIT, failures = STRV_INIT;
	_cleanup_free_ char *joined = NULL;

	add_each_once(&rights, &blockers->not_allowed);
	add_each_once(&failures, &blockers->failed);
	if (more) {
		add_each_once(&rights, &more->not_allowed);
		add_each_once(&failures, &more->failed);
	}
	joined = strv_join(&rights, ", ", " and ");
	if (rights.count > 0)
		strv_addf(lines, NOT_CHECKED "no permission to %s", joined);
	for (size_t i = 0; i < failures.count; i++)
		strv_addf(lines, NOT_CHECKED "%s", failures.items[i]);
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
	strv_release(&blockers->not_allowed);
	strv_release(&blockers->failed);
	*blockers = (struct start_blockers){ 0 };
}
