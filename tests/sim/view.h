/*
 * The truth as a snapshot shows it: what the API server would list, and what each server would answer.
 */
#ifndef SIM_VIEW_H
#define SIM_VIEW_H

#include "consul/model/cluster_state.h"
#include "model.h"

#define VIEW_DATA_DIR "/consul/data"

/* Names as they are in the snapshot. New strings. */
char *view_image(int minor);
char *view_revision(int revision);
char *view_pod_name(int ordinal);
char *view_claim_name(int ordinal);
char *view_node_name(const struct model *model, int ordinal);

/* Returns the Unix time for a time of the model. */
int64_t view_wall_s(int64_t time);

/* The members of a struct volume_kind, as Kubernetes writes them. */
const char *view_size(int size);
const char *view_class(int class);

/* The ordinal of a pod's or node's name, of a claim's name; the number of an id or an address. -1: none of ours. */
int view_ordinal(const char *name);
int view_claim_ordinal(const char *name);
int view_id(const char *id);
char *view_id_text(int id);
int view_ip(const char *address);

/* StatefulSet, pods and claims. snapshot is CLUSTER_STATE_INIT. */
void view_kubernetes(const struct model *model, struct cluster_state *snapshot);

/* True: by this snapshot the server is worth asking; else its view says why not. */
bool view_can_ask(struct server *server);

/* What the process of the ordinal says of itself now. */
void view_ask(const struct model *model, int ordinal, struct agent_view *view);

/* All of the above, in no time and without faults. */
void view_at_once(const struct model *model, struct cluster_state *snapshot);

/* Adds the signs of tokens that Consul lacks, and what the plugin concludes from them. */
void view_tokens(const struct model *model, struct cluster_state *snapshot);

/* The server knows no token, and tells only what needs none. */
void view_refuse(const struct model *model, int ordinal, struct agent_view *view);

/* It does not answer. */
void view_fail(struct agent_view *view, enum err_kind kind, const char *message);

/* The claims could not be listed. */
void view_lose_claims(struct cluster_state *snapshot);

/* One of the three planes is not known after all. */
void view_lose_plane(struct agent_view *view, int plane);

void view_expect(const struct model *model, struct cluster_state *snapshot, bool known);
void view_autopilot(const struct model *model, struct cluster_state *snapshot, bool known);

/* Stands in for the error of observe/discovery about pods without a StatefulSet. Returns -1. */
int view_no_set(struct err *err);

#endif
