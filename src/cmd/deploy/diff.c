#include "diff.h"

#include "cmd/screen/deploy.h"
#include "consul/manifest/diff.h"
#include "tasks/deploy/run/apply.h"

int deploy_add_differences(struct deploy_screen *screen, const struct deploy_objects *objects, struct apply_list *list,
                           struct buf *out, bool *ret_differs, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	ARRAY_FOR_EACH (object, list->items, list->count) {
		if (object->create_only && (object->live || object->change == APPLY_UNCHANGED))
			continue;
		if (!object->result && deploy_test_object(screen->run, objects, object, err) < 0)
			return -1;
		if (object->result)
			*ret_differs |= difference_add(object->resource, object->live, object->result, &text);
		else
			cmd_notify(screen->context, "%s exists but cannot be read; it will not be changed",
			           object->resource);
	}
	difference_screen_add(buf_text(&text), &screen->context->output_term, out);
	return 0;
}

void deploy_print_differences(struct deploy_screen *screen, const struct buf *text, bool differs, const char *unchecked)
{
	fputs(buf_text(text), screen->context->output);
	fflush(screen->context->output);
	if (screen->run->is_predicted)
		cmd_notify(screen->context,
		           "Warning: you have read-only access, so the API server has not tested these changes. Not "
		           "checked: server-side defaults, admission%s.",
		           unchecked);
	/* `upgrade --diff` cannot report differences in its exit code, because 1 is its code for a failure. */
	screen->exit_code = differs && !screen->options->is_upgrade ? CMD_EXIT_DIFFERS : CMD_EXIT_FINE;
}
