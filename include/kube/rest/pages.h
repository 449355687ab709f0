/* kube/rest/pages.h - reads a long list from the API server page by page, so that only one page is in memory. */
#ifndef KUBE_REST_PAGES_H
#define KUBE_REST_PAGES_H

#include "kube/rest/client.h"

/* Receives one page, which is a List whose "items" is an array. The page is freed afterwards. */
typedef int kube_page_visitor(void *context, const cJSON *page, struct err *err);

/*
 * Calls `visit` for each page of the list at `path`, which may include a query. All pages reflect the state at the time
 * of the first request. Blocks, and stops at the first error.
 */
int kube_read_pages(struct kube_client *client, const char *path, int64_t deadline_ms, kube_page_visitor *visit,
		    void *context, struct err *err) __attribute__((warn_unused_result));

#endif
