/*
 * kube/rest/multi.h - runs a libcurl multi handle on the event loop (util/loop.h).
 *
 * REST requests, WebSocket connections and requests through tunnels each use a separate multi handle.
 */
#ifndef KUBE_MULTI_H
#define KUBE_MULTI_H

#include "kube/rest/libcurl.h"
#include "util/loop.h"

struct kube_multi;

/*
 * loop_run calls this function when a transfer has finished. The easy handle has not yet been removed from the multi
 * handle.
 */
typedef void kube_multi_done(void *context, CURL *easy, CURLcode code);

struct kube_multi *kube_multi_new(struct loop *loop);
void kube_multi_free(struct kube_multi *multi); /* Remove all easy handles first. Accepts NULL. */

/* Returns the borrowed libcurl multi handle, so that the caller can set CURLMOPT_ options. */
CURLM *kube_multi_handle(struct kube_multi *multi);

/* Adds an easy handle. This overwrites the handle's CURLOPT_PRIVATE and CURLOPT_PREREQFUNCTION options. */
void kube_multi_add(struct kube_multi *multi, CURL *easy, kube_multi_done *done, void *context);

/*
 * Removes an easy handle, which must be done before curl_easy_cleanup. A CONNECT_ONLY connection is closed. It is safe
 * to call this function from the `done` callback.
 */
void kube_multi_remove(struct kube_multi *multi, CURL *easy);

#endif
