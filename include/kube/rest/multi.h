/*
 * kube/rest/multi.h - runs a libcurl multi handle on the event loop (util/loop.h).
 *
 * There is one for REST requests, one for WebSocket connections, and one for requests in tunnels.
 */
#ifndef KUBE_MULTI_H
#define KUBE_MULTI_H

#include "kube/rest/libcurl.h"
#include "util/loop.h"

struct kube_multi;

/* Called from loop_run when a transfer has ended; the easy handle is still in the multi. */
typedef void kube_multi_done(void *context, CURL *easy, CURLcode code);

struct kube_multi *kube_multi_new(struct loop *loop);
void kube_multi_free(struct kube_multi *multi); /* every easy handle must have been removed. NULL is fine */

/* To set options of the multi handle (CURLMOPT_…). Borrowed. */
CURLM *kube_multi_handle(struct kube_multi *multi);

/* Adds an easy handle, and uses its CURLOPT_PRIVATE and CURLOPT_PREREQFUNCTION. */
void kube_multi_add(struct kube_multi *multi, CURL *easy, kube_multi_done *done, void *context);

/* Removes it, before curl_easy_cleanup; a CONNECT_ONLY connection is closed. Safe in done. */
void kube_multi_remove(struct kube_multi *multi, CURL *easy);

#endif
