#include "cmd/screen/health.h"

#include <inttypes.h>

#include "cmd/cmd.h"
#include "cmd/screen/change.h"
#include "consul/health/evidence/pod_facts.h"
#include "consul/model/tls/encryption.h"
#include "kube/objects/exits.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/table.h"

enum term_style health_screen_style(enum verdict verdict)
{
	if (verdict == VERDICT_HEALTHY)
		return TERM_GREEN;
	return verdict <= VERDICT_DEGRADED ? TERM_YELLOW : TERM_RED;
}

void health_screen_verdict(const struct cluster_state *state, const struct assessment *assessment,
                           const struct term *term, struct buf *out)
{
	_cleanup_free_ char *name = xasprintf("%s/%s", state->namespace_name, state->set.name);
	_cleanup_free_ char *shown_name = term_visible(term, name);
	_cleanup_free_ char *summary = term_visible(term, assessment->summary);
	_cleanup_buf_ struct buf line = BUF_TEXT;

	term_add_styled(&line, term, health_screen_style(assessment->verdict), verdict_name(assessment->verdict));
	buf_addf(&line, "  %s  %s", shown_name, summary);
	term_add_line(out, term, buf_text(&line), "    ");
}

/* Adds "clients  agents 0/3 ready · injector 1/1" with a newline, unless the installation has only servers. */
static void add_clients_line(const struct assessment *assessment, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *summary = assessment->clients ? term_visible(term, assessment->clients) : NULL;
	_cleanup_buf_ struct buf line = BUF_TEXT;

	if (!summary)
		return;
	term_add_styled(&line, term, findings_count_client_faults(&assessment->findings) > 0 ? TERM_RED : TERM_PLAIN,
	                "clients");
	buf_addf(&line, "  %s", summary);
	term_add_line(out, term, buf_text(&line), "    ");
}

/* Consul calls a connection active until it has been silent for two minutes, and pending after each change of leader.
 */
static const char *describe_peering(const struct peering *peering, int64_t now)
{
	if (peering_is_established(peering) && !peering_works(peering, now))
		return "disconnected";
	return peering_state_name(peering->state);
}

/* Adds "datacenters  west (peer, active) · dc2 (federated)" with a newline, unless there are none. */
static void add_datacenters_line(const struct cluster_state *state, const struct term *term, struct buf *out)
{
	const struct datacenters *datacenters = &state->inventory.datacenters;
	_cleanup_strv_ struct strv parts = STRV_INIT;
	_cleanup_free_ char *list = NULL, *shown = NULL, *line = NULL;

	ARRAY_FOR_EACH (peering, datacenters->peerings.items, datacenters->peerings.count)
		strv_addf(&parts, "%s (peer, %s)", peering->name, describe_peering(peering, state->taken_at));
	ARRAY_FOR_EACH (name, datacenters->federated.items, datacenters->federated.count)
		strv_addf(&parts, "%s (federated%s)", *name, strv_contains(&datacenters->lost, *name) ? ", lost" : "");
	if (parts.count == 0)
		return;
	list = strv_join(&parts, " \xc2\xb7 ", " \xc2\xb7 ");
	shown = term_visible(term, list);
	line = xasprintf("datacenters  %s", shown);
	term_add_line(out, term, line, "    ");
}

/* ------------------------------------------------------------------------------------- server table */

static const struct table_column server_columns[] = {
	{ .title = "SERVER" },
	{ .title = "POD" },
	{ .title = "MEMBER", .priority = 1 },
	{ .title = "RAFT" },
	{ .title = "VOTER" },
	{ .title = "LAG", .priority = 3 },
	{ .title = "SEEN", .priority = 2 },
	{ .title = "VERSION", .priority = 5 },
	{ .title = "RESTARTS", .priority = 6 },
	{ .title = "AGE", .priority = 4 },
	{ .title = "NODE", .priority = 7, .shortest = 6 },
	{ .title = "IP", .wide_only = true, .priority = 8 },
	{ .title = "ASKED BY", .wide_only = true, .priority = 9 },
};

/* Returns a one-word status for the pod: its problem if it has one, and otherwise its phase. */
static const char *pod_word(const struct server *server)
{
	const struct kube_container *other = kube_pod_unready_container(&server->pod, server->container);

	if (!server->has_pod)
		return "Missing";
	if (server->pod.deleting)
		return "Terminating";
	if (other && other->waiting_reason && !str_equal(other->waiting_reason, "PodInitializing"))
		return other->waiting_reason;
	if (other && other->terminated_reason && !server->pod.status_reason)
		return other->terminated_reason;
	if (server->container && server->container->waiting_reason)
		return server->container->waiting_reason;
	if (server->container && !server->container->running && server->container->terminated_reason)
		return server->container->terminated_reason;
	if (server->pod.status_reason)
		return server->pod.status_reason;
	if (server->pod.unscheduled_message)
		return "Unschedulable";
	if (str_equal(server->pod.phase, "Running") && !server->pod.ready)
		return "NotReady";
	return server->pod.phase ? server->pod.phase : "Unknown";
}

static void add_raft_cells(struct table *table, const struct server_status *status)
{
	const struct server *server = status->server;

	if (status->leader)
		table_add(table, "leader");
	else if (server->view.self_known && server->view.self.role != RAFT_UNKNOWN)
		table_add(table, raft_role_name(server->view.self.role));
	else
		table_add_styled(table, TERM_RED,
		                 server->has_pod && !agent_view_answered(&server->view) ? "no answer" : "-");
	if (!status->peer)
		table_add(table, "-");
	else if (status->voter)
		table_add(table, "yes");
	else
		table_add_styled(table, TERM_YELLOW, "no");
	if (status->lag_known && !status->leader)
		table_addf(table, "%" PRIu64, status->lag);
	else
		table_add(table, "-");
}

static void add_pod_cells(struct table *table, const struct cluster_state *state, const struct server *server)
{
	_cleanup_free_ char *age = clock_format_age(state->taken_at - server->pod.created_at);

	if (server->has_pod)
		table_addf(table, "%" PRId64, kube_pod_restarts(&server->pod));
	else
		table_add(table, "-");
	table_add(table, server->has_pod && server->pod.created_at ? age : "-");
	table_add(table, server->pod.node ? server->pod.node : "-");
	table_add(table, server->pod.ip ? server->pod.ip : "-");
	table_add(table, agent_view_answered(&server->view) ? agent_via_name(server->view.via) : "-");
}

static void add_server_row(struct table *table, const struct cluster_state *state, const struct server_status *status)
{
	const struct server *server = status->server;
	bool pod_is_fine = server->has_pod && !server->pod.deleting && server->pod.ready;
	bool is_alive = status->member == MEMBER_ALIVE;

	table_add(table, server->name);
	table_add_styled(table, pod_is_fine ? TERM_PLAIN : TERM_YELLOW, pod_word(server));
	if (status->member == MEMBER_UNKNOWN)
		table_add(table, "-");
	else
		table_add_styled(table, is_alive ? TERM_PLAIN : TERM_RED, member_status_name(status->member));
	add_raft_cells(table, status);
	if (status->asked > 0)
		table_addf(table, "%" PRId64 "/%" PRId64, status->seen_alive_by, status->asked);
	else
		table_add(table, "-");
	table_add(table, status->version ? status->version : "-");
	add_pod_cells(table, state, server);
}

static void add_server_table(const struct cluster_state *state, const struct assessment *assessment,
                             const struct health_screen_options *options, const struct term *term, struct buf *out)
{
	_cleanup_table_ struct table *table = table_new(server_columns, ARRAY_SIZE(server_columns));

	table_set_wide(table, options->wide);
	for (size_t i = 0; i < assessment->server_count; i++)
		add_server_row(table, state, &assessment->servers[i]);
	if (table_row_count(table) > 0)
		table_render(table, term, !options->no_headers, out);
}

/* ------------------------------------------------------------------------------------ whole screen */

/* Returns the line about the last backup as a new string, or NULL if no schedule was found. */
static char *backup_line(const struct cluster_state *state)
{
	const struct data_loss *loss = &state->lineage.loss;
	const int64_t saved_at = state->schedule.saved_at;
	const char *place = state->schedule.exists && !state->schedule.remote ? ", " HEALTH_ONLY_HERE : "";
	_cleanup_free_ char *age = clock_format_age(state->taken_at > saved_at ? state->taken_at - saved_at : 0);

	if (saved_at > 0)
		return xasprintf("last backup %s ago%s%s", age, place,
		                 loss->is_proven && saved_at > loss->before ? ", after the data loss" : "");
	if (!state->schedule.exists)
		return NULL;
	return xasprintf("schedule has no backup yet%s", *place ? "; it saves " HEALTH_ONLY_HERE : "");
}

/* Adds the lines about the encryption and the last backup. */
static void add_protection(const struct cluster_state *state, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *line = NULL, *backup = backup_line(state);
	struct encryption encryption;

	encryption_of(state, &encryption);
	line = encryption_line(&encryption);
	if (line || backup)
		buf_addc(out, '\n');
	if (line)
		change_screen_line(out, term, line, "    ");
	if (backup)
		change_screen_line(out, term, backup, "    ");
}

/* Adds the changes, or else one line about recent trouble. */
static void add_past(const struct cluster_state *state, const struct assessment *assessment, const struct term *term,
                     struct buf *out)
{
	_cleanup_free_ char *command = printed_text(cluster_state_target(state), "kubectl consul history {set}");

	ARRAY_FOR_EACH (change, assessment->changes.items, assessment->changes.count)
		change_screen_linef(out, term, "change   %s", *change);
	if (assessment->verdict != VERDICT_HEALTHY || assessment->changes.count > 0 || assessment->recent.count == 0)
		return;
	change_screen_linef(out, term, "recent   %s; to see the history, run:", assessment->recent.items[0]);
	change_screen_linef(out, term, "         %s", command);
}

static void add_pod_facts(const struct cluster_state *state, const struct term *term, struct buf *out)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	pod_facts_describe(state, &lines);
	if (lines.count > 0)
		buf_adds(out, "\nKubernetes reports about the unhealthy pods:\n");
	ARRAY_FOR_EACH (line, lines.items, lines.count)
		change_screen_line(out, term, *line, "    ");
}

/* Returns whether `text`, `more` and the shell prompt below them fit on the screen. */
static bool fits(const struct term *term, const struct buf *text, const struct buf *more)
{
	size_t lines = 1;

	for (size_t i = 0; i < text->len; i++)
		lines += text->data[i] == '\n';
	for (size_t i = 0; more && i < more->len; i++)
		lines += more->data[i] == '\n';
	return !term->is_tty || term->rows == 0 || lines <= term->rows;
}

/*
 * Appends the findings to `text`. Findings that are more severe than a warning are always shown in full. Warnings are
 * shown in full only as long as the output fits on the screen.
 */
static void add_fitting_findings(const struct assessment *assessment, const struct health_screen_options *options,
                                 const struct term *term, struct buf *text)
{
	_cleanup_buf_ struct buf more = BUF_TEXT;
	size_t warnings = 0;

	for (size_t i = 0; i < assessment->findings.count; i++)
		warnings += finding_severity(&assessment->findings.items[i]) == SEVERITY_WARNING;
	do {
		buf_clear(&more);
		health_screen_some_findings(assessment, warnings, options, term, &more);
	} while (warnings-- > 0 && !fits(term, text, &more));
	buf_adds(text, buf_text(&more));
}

void health_screen(const struct cluster_state *state, const struct assessment *assessment,
                   const struct health_screen_options *options, const struct term *term, struct buf *out)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	health_screen_verdict(state, assessment, term, &text);
	add_clients_line(assessment, term, &text);
	add_datacenters_line(state, term, &text);
	if (options->shows_past)
		add_past(state, assessment, term, &text);
	buf_addc(&text, '\n');
	add_server_table(state, assessment, options, term, &text);
	add_protection(state, term, &text);
	if (options->shows_no_backup && state->schedule.is_absent && assessment->verdict == VERDICT_HEALTHY)
		change_screen_line(&text, term, HEALTH_NO_BACKUP, "    ");
	if (options->wide)
		health_screen_findings(assessment, options, term, &text);
	else
		add_fitting_findings(assessment, options, term, &text);
	if (options->wide)
		add_pod_facts(state, term, &text);
	if (!fits(term, &text, NULL)) {
		/* The verdict has scrolled off the screen, so repeat it. */
		buf_addc(&text, '\n');
		health_screen_verdict(state, assessment, term, &text);
		add_clients_line(assessment, term, &text);
	}
	buf_adds(out, buf_text(&text));
}

/* ----------------------------------------------------------------------------------------- members */

static const struct table_column member_columns[] = {
	{ .title = "Node" },
	{ .title = "Address" },
	{ .title = "Status" },
	{ .title = "Type", .priority = 1 },
	{ .title = "Build", .priority = 2 },
	{ .title = "Protocol", .priority = 4 },
	{ .title = "DC", .priority = 3 },
};

/* Returns the server whose member list is shown: the leader, or otherwise the first server that reported a list. */
static const struct server *members_source(const struct cluster_state *state, const struct assessment *assessment)
{
	if (assessment->leader && assessment->leader->view.members_known)
		return assessment->leader;
	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.members_known)
			return &state->servers[i];
	return NULL;
}

static void add_member_table(const struct agent_view *view, const struct health_screen_options *options,
                             const struct term *term, struct buf *out)
{
	_cleanup_table_ struct table *table = table_new(member_columns, ARRAY_SIZE(member_columns));

	ARRAY_FOR_EACH (member, view->members, view->member_count) {
		bool alive = member->status == MEMBER_ALIVE;

		table_add(table, member->name);
		if (member->port)
			table_addf(table, "%s:%" PRId64, member->address, member->port);
		else
			table_add(table, member->address);
		table_add_styled(table, alive ? TERM_PLAIN : TERM_RED, member_status_name(member->status));
		table_add(table, member->is_server ? "server" : "client");
		table_add(table, member->version ? member->version : "-");
		table_addf(table, "%" PRId64, member->protocol);
		table_add(table, member->datacenter ? member->datacenter : "-");
	}
	if (table_row_count(table) > 0)
		table_render(table, term, !options->no_headers, out);
}

/* Adds one line for each member that differs between this server's list and the displayed list. */
static void add_differences(const struct server *server, const struct agent_view *list, const struct term *term,
                            struct buf *out)
{
	const struct agent_view *view = &server->view;

	ARRAY_FOR_EACH (member, list->members, list->member_count) {
		const struct member *other = agent_view_member_by_name(view, member->name);

		if (other ? other->status == member->status : member->status == MEMBER_LEFT)
			continue; /* A server that joined later does not list members that have left. */
		if (other)
			change_screen_linef(out, term, "%s disagrees: it lists %s as %s", server->name, member->name,
			                    member_status_name(other->status));
		else
			change_screen_linef(out, term, "%s disagrees: it does not list %s", server->name, member->name);
	}
	for (size_t i = 0; i < view->member_count; i++)
		if (!agent_view_member_by_name(list, view->members[i].name) && view->members[i].status != MEMBER_LEFT)
			change_screen_linef(out, term, "%s disagrees: it also lists %s (%s)", server->name,
			                    view->members[i].name, member_status_name(view->members[i].status));
}

static void add_disagreements(const struct cluster_state *state, const struct server *source, const struct term *term,
                              struct buf *out)
{
	_cleanup_buf_ struct buf lines = BUF_TEXT;
	size_t answered = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (server->view.members_known) {
			answered++;
			add_differences(server, &source->view, term, &lines);
		} else if (server->has_pod && err_is_set(&server->view.members_err)) {
			change_screen_linef(&lines, term, "%s did not respond: %s", server->name,
			                    server->view.members_err.message);
		}
	}
	if (lines.len > 0)
		buf_addf(out, "\n%s", buf_text(&lines));
	else if (answered == 1)
		buf_addf(out, "\nthis list is from %s\n", source->name);
	else
		buf_addf(out, "\nall %zu servers report the same members\n", answered);
}

void health_screen_members(const struct cluster_state *state, const struct assessment *assessment,
                           const struct health_screen_options *options, const struct term *term, struct buf *out)
{
	const struct server *source = members_source(state, assessment);

	health_screen_verdict(state, assessment, term, out);
	buf_addc(out, '\n');
	if (source) {
		add_member_table(&source->view, options, term, out);
		add_disagreements(state, source, term, out);
	} else {
		buf_adds(out, "no server reported its member list\n");
	}
	if (assessment->verdict == VERDICT_HEALTHY)
		buf_adds(out, "cluster is healthy\n");
}

int health_exit_code(enum verdict verdict)
{
	if (verdict == VERDICT_HEALTHY)
		return CMD_EXIT_FINE;
	return verdict <= VERDICT_DEGRADED ? CMD_EXIT_DEGRADED : CMD_EXIT_CRITICAL;
}
