#include "consul/observe/template/applied_once.h"

#include "consul/agent/http.h"
#include "consul/model/settings/applied_once.h"
#include "settings.h"

/* The response is not quoted, because it can contain secrets. A gap in this comparison never affects the verdict. */
static void take_answer(const struct once_question *question, struct agent_call *call, struct cluster_state *state)
{
	if (!err_is_set(&call->err) &&
	    applied_once_compare(question, call->http_status, buf_text(&call->answer), state))
		return;
	if (call->http_status == 403 && !err_is_set(&call->err))
		err_set(&call->err, ERR_REFUSED, "the ACL token lacks %s", applied_once_permission(question->kind));
	else if (!err_is_set(&call->err))
		err_set(&call->err, ERR_FAILED, "Consul's response with HTTP %ld does not show it", call->http_status);
	gaps_add(&state->gaps, GAP_CAUSES, question->subject, &call->err, NULL);
}

static int ask(const struct consul_cluster *cluster, const struct server *leader,
               const struct once_questions *questions, struct cluster_state *state, struct err *err)
{
	_cleanup_free_ struct agent_call *calls = xcalloc(questions->count + 1, sizeof(*calls));
	int status;

	for (size_t i = 0; i < questions->count; i++) {
		const struct once_question *question = &questions->items[i];

		calls[i] = (struct agent_call)AGENT_CALL(.server = leader, .token = question->token);
		if (leader->view.via == VIA_TUNNEL)
			calls[i].path = question->path;
	}
	status = agent_call_all(cluster->client, &cluster->access, calls, questions->count,
	                        cluster_deadline(cluster, REQUEST_VERDICT), err);
	for (size_t i = 0; status == 0 && i < questions->count; i++) {
		if (!calls[i].path)
			err_set(&calls[i].err, ERR_REFUSED, "this check needs port forwarding");
		take_answer(&questions->items[i], &calls[i], state);
	}
	agent_calls_release(calls, questions->count);
	return status;
}

int applied_once_read(const struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	_cleanup_store_ struct store *store = store_new(cluster->client, cluster_deadline(cluster, REQUEST_VERDICT));
	_cleanup_gaps_ struct gaps unread = { 0 };
	_cleanup_setting_list_ struct setting_list list = { 0 };
	_cleanup_(once_questions_release) struct once_questions questions = { 0 };

	if (!leader || !leader->container)
		return 0;
	if (settings_read_of_pod(store, &leader->pod, leader->container, &unread, &list, err) < 0)
		return -1;
	ARRAY_FOR_EACH (gap, unread.items, unread.count)
		gaps_add(&state->gaps, GAP_CAUSES, "the configured values of one-time settings", &gap->err, NULL);
	questions = applied_once_questions(state, leader, &list);
	return questions.count > 0 ? ask(cluster, leader, &questions, state, err) : 0;
}
