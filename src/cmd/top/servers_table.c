/* Formats the table of `top` that shows each server's CPU, memory and disk usage. */
#include "screen.h"

#include <inttypes.h>

#include "consul/health/conditions.h"

static enum term_style style_of(const struct usage *usage)
{
	return usage->size > 0 && usage_percent(usage) >= USAGE_WARN_PERCENT ? TERM_RED : TERM_PLAIN;
}

static void add_memory(struct table *table, const struct server *server)
{
	const struct usage *memory = server ? &server->diagnostics.memory : NULL;

	if (!server || !server_is_running(server))
		table_add_styled(table, TERM_RED, "down");
	else if (memory->used == 0)
		table_add(table, "?");
	else if (style_of(memory) == TERM_PLAIN && server_exceeds_memory_request(server))
		top_add_cell(table, TERM_YELLOW, top_quantity_text(memory->used));
	else
		top_add_cell(table, style_of(memory), top_quantity_text(memory->used));
}

static void add_server(struct table *table, const struct top_report *report, const struct raft_files *files)
{
	const struct server *server = files->server;
	const struct kube_container *container = server ? server->container : report->state.agent.container;
	_cleanup_free_ char *used = top_quantity_text(files->volume.used),
	                    *size = top_quantity_text(files->volume.size);
	const bool is_read = !err_is_set(&files->err);
	const struct cpu_usage *cpu = &report->cpu[files - report->volumes.items];

	table_add(table, files->name);
	table_add(table, server && server->view.self_known ? raft_role_name(server->view.self.role) : "?");
	top_add_cell(table, TERM_PLAIN, cpu->is_known ? xasprintf("%" PRIu64 "m", cpu->millicores) : xstrdup("?"));
	add_memory(table, server);
	table_add(table, container ? container->memory_request : "?");
	table_add(table, container ? container->memory_limit : "?");
	top_add_cell(table, style_of(&files->volume),
	             files->volume.size > 0 ? xasprintf("%s/%s", used, size) : xstrdup("?"));
	top_add_cell(table, TERM_PLAIN, is_read ? top_quantity_text(files->log_bytes) : xstrdup("?"));
	top_add_cell(table, TERM_PLAIN, is_read ? top_quantity_text(files->snapshot_bytes) : xstrdup("?"));
}

/* Names the server with the highest memory usage, if that usage is a problem. */
static void add_memory_warning(const struct top_screen *screen)
{
	const struct cluster_state *state = &screen->report->state;
	const struct server *fullest = NULL;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!fullest || server->diagnostics.memory.used > fullest->diagnostics.memory.used)
			fullest = server;
	if (fullest && style_of(&fullest->diagnostics.memory) == TERM_RED)
		cmd_add_linef(screen->out, screen->term, "", "%s uses %" PRId64 "%% of its memory limit.",
		              fullest->name, usage_percent(&fullest->diagnostics.memory));
	else if (fullest && server_exceeds_memory_request(fullest))
		cmd_add_linef(screen->out, screen->term, "", "%s uses %.1f times as much memory as it requests.",
		              fullest->name, server_memory_per_request(fullest));
}

static bool has_any_cpu(const struct top_report *report)
{
	ARRAY_FOR_EACH (cpu, report->cpu, report->volumes.count)
		if (cpu->is_known)
			return true;
	return false;
}

static bool is_all_forbidden(const struct top_report *report)
{
	ARRAY_FOR_EACH (files, report->volumes.items, report->volumes.count)
		if (files->err.kind != ERR_FORBIDDEN || !files->server || !server_is_running(files->server))
			return false;
	return true;
}

void top_add_servers(const struct top_screen *screen)
{
	const bool is_forbidden = is_all_forbidden(screen->report);
	const struct table_column columns[] = {
		{ .title = "SERVER", .shortest = 16 },
		{ .title = "ROLE", .priority = 1 },
		{ .title = "CPU", .wide_only = !has_any_cpu(screen->report) },
		{ .title = "MEMORY", .wide_only = is_forbidden },
		{ .title = "REQUEST" },
		{ .title = "LIMIT" },
		{ .title = "VOLUME", .wide_only = is_forbidden },
		{ .title = "LOG", .wide_only = is_forbidden },
		{ .title = "SNAPSHOTS", .priority = 2, .wide_only = is_forbidden },
	};
	_cleanup_table_ struct table *table = top_new_table(screen, columns, ARRAY_SIZE(columns));

	ARRAY_FOR_EACH (files, screen->report->volumes.items, screen->report->volumes.count)
		add_server(table, screen->report, files);
	table_render(table, screen->term, true, screen->out);
	add_memory_warning(screen);
	buf_addc(screen->out, '\n');
}
