#include "cmd/screen/recover.h"

#include <inttypes.h>

#include "cmd/screen/change.h"
#include "consul/health/assess.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/table.h"

/* This many characters of a node ID are shown, as in Consul's UI. */
#define ID_SHOWN 8

static const struct table_column server_columns[] = {
	{ .title = "SERVER" },
	{ .title = "POD", .priority = 2 },
	{ .title = "FATE" },
	{ .title = "VOTER", .priority = 4 },
	{ .title = "RAFT ID", .priority = 3 },
	{ .title = "TERM", .priority = 1 },
	{ .title = "LAST INDEX" },
	{ .title = "BEHIND" },
	{ .title = "DATA", .priority = 5 },
};

static const char *pod_word(const struct recovery_server *row)
{
	const struct server *server = row->server;

	if (!server || !server->has_pod)
		return NULL;
	if (server->pod.deleting)
		return "Terminating";
	if (server->container && server->container->waiting_reason)
		return server->container->waiting_reason;
	return server->pod.phase;
}

static const enum term_style role_styles[] = {
	[ROLE_REMAINS] = TERM_GREEN,   [ROLE_EMPTY] = TERM_PLAIN, [ROLE_RETURNS] = TERM_YELLOW,
	[ROLE_STRANGER] = TERM_YELLOW, [ROLE_BROKEN] = TERM_RED,  [ROLE_GONE] = TERM_RED,
};

static void add_data(struct table *table, const struct data_dir *dir)
{
	_cleanup_free_ char *size = NULL;

	if (dir && dir->known && dir->has_raft)
		size = dir->raft_bytes > 0 ? size_text(dir->raft_bytes) : xstrdup("yes");
	table_add(table, size ? size : dir && dir->known ? "none" : "?");
}

static void add_log(struct table *table, const struct recovery *recovery, const struct recovery_server *row)
{
	const struct recovery_server *best = recovery->best;

	if (!row->log_known) {
		for (int column = 0; column < 3; column++)
			table_add(table, row->role == ROLE_EMPTY ? "-" : "?");
		return;
	}
	table_addf(table, "%" PRIu64, row->last_term);
	table_addf(table, "%" PRIu64, row->last_index);
	if (best && best->log_known && row->last_term == best->last_term)
		table_addf(table, "%" PRIu64, row->behind);
	else
		table_add(table, best && recovery_is_ahead(row, best) ? "ahead" : "earlier term");
}

static void add_row(struct table *table, const struct recovery *recovery, const struct recovery_server *row)
{
	_cleanup_free_ char *id = row->id ? xstrndup(row->id, ID_SHOWN) : NULL;

	table_add(table, row->name);
	table_add(table, pod_word(row));
	table_add_styled(table, role_styles[row->role], role_name(row->role));
	table_add(table, row->voter ? "yes" : "no");
	table_add(table, id);
	add_log(table, recovery, row);
	add_data(table, row->dir);
}

void recover_screen_servers(const struct recovery_observation *observation, const struct term *term, struct buf *out)
{
	const struct recovery *recovery = &observation->recovery;
	_cleanup_table_ struct table *table = table_new(server_columns, ARRAY_SIZE(server_columns));
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	if (recovery->count == 0)
		return;
	assess(&observation->state, &assessment);
	change_screen_head(&observation->state, &assessment, term, out);
	for (size_t i = 0; i < recovery->count; i++)
		add_row(table, recovery, &recovery->servers[i]);
	table_render(table, term, true, out);
	buf_addc(out, '\n');
	for (size_t i = 0; i < recovery->count; i++)
		change_screen_linef(out, term, "%s: %s", recovery->servers[i].name, recovery->servers[i].why);
}

/* ------------------------------------------------------------------------------------------------- plan */

static char *names_that_remain(const struct recovery *recovery)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < recovery->remaining; i++)
		strv_add(&names, recovery->servers[i].name);
	return list_names(&names);
}

__attribute__((format(printf, 4, 5))) static void add_step(struct buf *out, const struct term *term, int64_t *number,
                                                           const char *format, ...)
{
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);
	_cleanup_free_ char *line = xasprintf("%" PRId64 " %s", ++*number, text);

	change_screen_line(out, term, line, "  ");
}

/*
 * Returns whether only recovery->best, the server with the newest data, can become the leader, because the other
 * remaining servers have older data.
 */
static bool leads_alone(const struct recovery *recovery)
{
	const struct recovery_server *next = recovery->remaining > 1 ? &recovery->servers[1] : NULL;

	return next && next->log_known && recovery_is_ahead(recovery->best, next);
}

static void add_steps(const struct recovery_observation *observation, const char *directory, const struct term *term,
                      struct buf *out)
{
	const struct recovery *recovery = &observation->recovery;
	const char *best = recovery->best->name;
	_cleanup_free_ char *names = names_that_remain(recovery);
	bool one = recovery->remaining == 1;
	int64_t number = 0;

	if (directory)
		add_step(out, term, &number, "save the raft directory of %s in %s", best, directory);
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (recovery_gets_id(recovery, row))
			add_step(out, term, &number, "write %s to the node-id file of %s", row->id, row->name);
	add_step(out, term, &number, "write this raft/peers.json on %s: %s", names, recovery->peers_json);
	add_step(out, term, &number, "kill the process%s of %s; Kubernetes restarts the container%s", one ? "" : "es",
	         names, one ? "" : "s");
	add_step(out, term, &number, "wait until %s is the leader",
	         one || leads_alone(recovery) ? best : "one of them");
	if (observation->state.set.replicas > 1)
		add_step(out, term, &number,
		         "wait until the others have joined, and all %" PRId64 " servers are voters",
		         observation->state.set.replicas);
	add_step(out, term, &number, "remove each catalog node whose agent now has a new node ID");
}

static void add_tidying(const struct recovery *recovery, const struct term *term, struct buf *out)
{
	int64_t number = 0;

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count) {
		if (recovery_loses_file(recovery, row))
			add_step(out, term, &number,
			         "remove the leftover raft/peers.json on %s, because it would undo the "
			         "recovery when that server restarts",
			         row->name);
		if (recovery_gets_peers(recovery, row))
			add_step(out, term, &number,
			         "write the leader's list of Raft peers to raft/peers.json on %s, and kill the Consul "
			         "process there; Kubernetes restarts the container. The file will contain: %s",
			         row->name, recovery->peers_json);
	}
}

void recover_screen_plan(const struct recovery_observation *observation, const char *directory, const struct term *term,
                         struct buf *out)
{
	const struct recovery *recovery = &observation->recovery;

	if (recovery->count > 0)
		buf_addc(out, '\n');
	if (recovery->kind == RECOVERY_TIDY)
		add_tidying(recovery, term, out);
	else
		add_steps(observation, directory, term, out);
	change_screen_notes(&recovery->notes, term, out);
}

void recover_screen_commands(const struct recovery *recovery, const struct term *term, struct buf *out)
{
	if (recovery->commands.count == 0)
		return;
	buf_addc(out, '\n');
	change_screen_line(
	    out, term,
	    "run these commands manually, because the plugin cannot exec into a container that is not running", "");
	for (size_t i = 0; i < recovery->commands.count; i++) {
		_cleanup_strv_ struct strv lines = STRV_INIT;
		_cleanup_buf_ struct buf script = BUF_TEXT;

		strv_split(&lines, recovery->commands.items[i], '\n');
		for (size_t k = 0; k < lines.count; k++) {
			_cleanup_free_ char *line = str_visible(lines.items[k], 0);

			buf_addf(&script, "%s\n", line);
		}
		term_add_script(out, buf_text(&script), term->width);
	}
}
