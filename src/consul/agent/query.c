/* The questions, and which token each server gets. */
#include "consul/agent/query.h"

#include <string.h>

#include "consul/agent/query_transport.h"
#include "consul/model/parse.h"
#include "decode.h"
#include "query_all.h"
#include "util/mem.h"
#include "util/str.h"

#define SHOWN_BYTES 200 /* how much of an agent's error an err quotes */
#define REFUSAL     "Consul refuses "

/* raft comes before self: then self need not decode the peers. */
const struct query_question query_questions[QUERY_QUESTIONS] = {
	[QUERY_MEMBERS] = {
	    .name = "members",
	    .path = "/v1/agent/members",
	    .command = { "consul", "members", "-detailed" },
	    .decode_json = decode_members_json,
	    .decode_text = decode_members_text,
	    .err_offset = offsetof(struct agent_view, members_err),
	    .known_offset = offsetof(struct agent_view, members_known),
	},
	[QUERY_RAFT] = {
	    .name = "raft",
	    .path = "/v1/operator/raft/configuration?stale",
	    .command = { "consul", "operator", "raft", "list-peers", "-stale=true" },
	    .decode_json = decode_raft_json,
	    .decode_text = decode_raft_text,
	    .needs_leader = true,
	    .err_offset = offsetof(struct agent_view, peers_err),
	    .known_offset = offsetof(struct agent_view, peers_known),
	},
	[QUERY_SELF] = {
	    .name = "self",
	    .path = "/v1/agent/self",
	    .command = { "consul", "info" },
	    .decode_json = decode_self_json,
	    .decode_text = decode_info_text,
	    .err_offset = offsetof(struct agent_view, self_err),
	    .known_offset = offsetof(struct agent_view, self_known),
	},
};

const struct query_question query_autopilot = {
	.name = "autopilot",
	.path = "/v1/operator/autopilot/state",
	.decode_json = decode_autopilot_json,
	.needs_leader = true,
	.err_offset = offsetof(struct agent_view, autopilot.err),
	.known_offset = offsetof(struct agent_view, autopilot.known),
};

/* It needs Consul 1.10. */
enum { AUTOPILOT_MINOR = 10 };

bool query_has_autopilot(const struct agent_view *view)
{
	return view->self_known && view->self.role == RAFT_LEADER && view->self.version &&
	       parse_version_minor(view->self.version) >= AUTOPILOT_MINOR;
}

struct err *query_question_err(const struct query_question *question, struct agent_view *view)
{
	return (struct err *)(void *)((char *)view + question->err_offset);
}

bool query_question_is_known(const struct query_question *question, const struct agent_view *view)
{
	return *(const bool *)((const char *)view + question->known_offset);
}

void query_mark_unanswered(struct agent_view *view, const struct err *reason)
{
	for (size_t i = 0; i < QUERY_QUESTIONS; i++) {
		struct err *err = query_question_err(&query_questions[i], view);

		if (!query_question_is_known(&query_questions[i], view) && !err_is_set(err))
			err_copy(err, reason);
	}
}

bool query_knows_no_leader(const struct agent_view *view)
{
	return view->self_known && !view->self.leader_address && view->peers_known;
}

void query_take_http(const struct query_question *question, long http_status, const char *body, size_t length,
                     struct agent_view *view)
{
	struct err *err = query_question_err(question, view);
	_cleanup_free_ char *text = NULL, *shown = NULL;

	if (http_status == 200) {
		if (question->decode_json(body, length, view, err) < 0)
			err_wrap(err, "%s", question->path);
		return;
	}
	text = xstrndup(body, length);
	text[strcspn(text, "\r\n")] = '\0';
	shown = str_visible(text, SHOWN_BYTES);
	if (http_status == 403)
		err_set(err, ERR_FORBIDDEN, REFUSAL "%s: %s", question->path, *shown ? shown : "403");
	else
		err_set(err, ERR_UNAVAILABLE, "Consul answers %s with %ld: %s", question->path, http_status, shown);
}

bool query_is_refused(const struct agent_view *view)
{
	return view->self_err.kind == ERR_FORBIDDEN && str_starts_with(view->self_err.message, REFUSAL);
}

/* --------------------------------------------------------------- a token that a server does not know (yet) */

bool query_token_is_unknown(const struct agent_view *view)
{
	return view->self_err.kind == ERR_FORBIDDEN && access_is_unknown_token(view->self_err.message);
}

/*
 * The second answer replaces the first if it tells more. The recovery token may not read the raft configuration, so the
 * peers come from self; peers_err then says why the recovery token was used.
 */
static void take_second(struct agent_view *view, struct agent_view *second)
{
	struct agent_view worse;

	if (!agent_view_answered(second)) {
		agent_view_release(second);
		return;
	}
	if (second->peers_source == PEERS_SELF) {
		err_release(&second->peers_err);
		err_move(&second->peers_err, &view->self_err);
	}
	worse = *view;
	*view = *second;
	agent_view_release(&worse);
}

/* Asks the servers that do not know the token again, with another token; NULL: none. */
static int ask_again(struct kube_client *client, const struct query_group *group, const char *token, struct err *err)
{
	struct query_target *targets = group->targets;
	const struct access access = { .via = access_via(group->access), .given = token };
	struct query_group again = { .access = &access, .deadline_ms = group->again_ms };
	struct agent_view *views = xcalloc(group->count, sizeof(*views));
	int status;

	again.targets = xcalloc(group->count, sizeof(*again.targets));
	for (size_t i = 0; i < group->count; i++) {
		if (agent_view_answered(targets[i].view) || !query_token_is_unknown(targets[i].view))
			continue;
		again.targets[again.count] = targets[i];
		views[again.count] = (struct agent_view)AGENT_VIEW_INIT;
		again.targets[again.count].view = &views[again.count];
		again.count++;
	}
	status = again.count > 0 ? query_all(client, &again, 1, err) : 0;
	for (size_t i = 0, done = 0; i < group->count && done < again.count; i++)
		if (targets[i].pod == again.targets[done].pod)
			take_second(targets[i].view, &views[done++]);
	free(views);
	free(again.targets);
	return status;
}

/*
 * deploy creates the Secret before Consul knows its token (consul/security/acl.h), and Consul refuses every request
 * with an unknown token, even if ACLs allow requests without one. A server without a leader since its start knows only
 * its recovery token, which allows all questions but the raft configuration.
 */
static int ask_doubtful(struct kube_client *client, const struct query_group *group, struct err *err)
{
	const char *recovery = access_recovery(group->access);

	if (!access_token(group->access) || group->access->given)
		return 0;
	if (recovery && ask_again(client, group, recovery, err) < 0)
		return -1;
	return ask_again(client, group, NULL, err);
}

int query_groups(struct kube_client *client, const struct query_group *groups, size_t count, struct err *err)
{
	int status = query_all(client, groups, count, err);

	for (size_t i = 0; i < count && status == 0; i++)
		status = ask_doubtful(client, &groups[i], err);
	return status;
}

int query_servers(struct kube_client *client, struct query_target *targets, size_t count, const struct access *access,
                  int64_t deadline_ms, struct err *err)
{
	const struct query_group group = { .targets = targets,
		                           .count = count,
		                           .access = access,
		                           .deadline_ms = deadline_ms,
		                           .again_ms = deadline_ms };

	return query_groups(client, &group, 1, err);
}
