#include "kube/rest/pages.h"

#include "util/buf.h"
#include "util/json.h"
#include "util/str.h"

#define PAGE_SIZE "250"

int kube_read_pages(struct kube_client *client, const char *path, int64_t deadline_ms, kube_page_visitor *visit,
                    void *context, struct err *err)
{
	_cleanup_free_ char *next = NULL;

	do {
		_cleanup_buf_ struct buf full = BUF_TEXT;
		_cleanup_json_ cJSON *page = NULL;

		buf_adds(&full, path);
		buf_add_query(&full, "limit", PAGE_SIZE);
		buf_add_query(&full, "continue", next);
		if (kube_client_get(client, buf_text(&full), deadline_ms, &page, err) < 0)
			return -1;
		if (!cJSON_IsArray(json_get(page, "items")))
			return err_set(err, ERR_PROTOCOL, "the response is not a list");
		if (visit(context, page, err) < 0)
			return -1;
		replace_string(&next, xstrdup_null(json_string_at(page, "metadata.continue")));
	} while (!str_is_empty(next));
	return 0;
}
