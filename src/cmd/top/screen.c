/* Assembles the screen of `top` from its tables, and adds the notes below them. */
#include "screen.h"

#include <string.h>

#include "tasks/top/remedy.h"
#include "tasks/top/source.h"
#include "util/format.h"

enum {
	DETAIL_ROWS = 3, /* the number of names in each list without -o wide */
	WIDE_ROWS = 20,  /* the number of names in each list with -o wide */
};

static void add_page(const struct top_screen *screen, struct buf *notes)
{
	_cleanup_free_ char *command =
	    printed_text(cluster_state_target(&screen->report->state), "kubectl consul explain top");

	buf_addf(notes, "  %s\n", command);
}

static void add_vault_advice(const struct top_screen *screen, struct buf *notes)
{
	const struct space *space = &screen->report->space;
	_cleanup_free_ char *leases = top_count_text(space->vault_leases.now.count);
	_cleanup_free_ char *tokens = top_count_text(space->vault_tokens.now.count);

	cmd_add_linef(notes, screen->term, "",
	              "The key names suggest that Vault stores %s lease%s and %s token%s here. Shorten their TTLs and "
	              "revoke them in Vault, not in Consul. For details, run:",
	              leases, PLURAL(space->vault_leases.now.count), tokens, PLURAL(space->vault_tokens.now.count));
	add_page(screen, notes);
}

static void add_login_advice(const struct top_screen *screen, const struct tally_entry *pile, struct buf *notes)
{
	_cleanup_free_ char *count = top_count_text(pile->measure.now.count);
	_cleanup_free_ char *method = term_visible(screen->term, pile->name);
	_cleanup_free_ char *command =
	    printed_text(cluster_state_target(&screen->report->state), "kubectl consul explain CON664");

	cmd_add_linef(notes, screen->term, "",
	              "%s login tokens of the auth method %s never expire. To stop the growth, make the program log "
	              "out, or set the method's MaxTokenTTL. For the steps, and to delete the old tokens, run:",
	              count, method);
	buf_addf(notes, "  %s\n", command);
}

/* The advice for Vault and for login tokens replaces the general remedy for keys and tokens. */
static void add_remedies(const struct top_screen *screen, struct buf *notes)
{
	const struct space *space = &screen->report->space;
	const struct tally_entry *pile = space_token_pile(space);
	const bool has_vault = space_is_filled_by_vault(space);
	const int kind = space_dominant_kind(space);

	if (has_vault)
		add_vault_advice(screen, notes);
	if (pile)
		add_login_advice(screen, pile, notes);
	if (kind < 0 || (kind == SNAPSHOT_KEYS && has_vault) || (kind == SNAPSHOT_TOKENS && pile))
		return;
	cmd_add_linef(notes, screen->term, "", "The %s %s. %s For details, run:", space_kind_name(kind),
	              screen->report->old_name ? "have grown most" : "take the most space", space_kind_remedy(kind));
	add_page(screen, notes);
}

/*
 * Returns the size of the servers' largest Raft log if that log is much larger than the data in the analyzed snapshot.
 * Otherwise returns 0.
 */
static uint64_t unexplained_log_bytes(const struct top_report *report)
{
	uint64_t log_bytes = 0;

	ARRAY_FOR_EACH (files, report->volumes.items, report->volumes.count) {
		const uint64_t bytes = source_unexplained_log(files, report->info.data_bytes);

		log_bytes = bytes > log_bytes ? bytes : log_bytes;
	}
	return log_bytes;
}

static void add_command(const struct top_screen *screen, const char *words, struct buf *notes)
{
	_cleanup_free_ char *command = printed_command(cluster_state_target(&screen->report->state), words);

	buf_adds(notes, "  ");
	term_add_command(notes, command, strlen("  "), screen->term->width, "    ");
	buf_addc(notes, '\n');
}

static void add_fresh_advice(const struct top_screen *screen, struct buf *notes)
{
	const struct top_report *report = screen->report;
	const struct raft_files *taker = source_least_loaded(&report->volumes);

	if (!taker || !report->risk || report->permission == TOP_DENIED)
		return;
	cmd_add_linef(notes, screen->term, "",
	              "No new snapshot was taken, because %s. Taking one can crash %s if it runs out of memory or disk "
	              "space. To accept that risk, run%s:",
	              report->risk, taker->name,
	              report->permission == TOP_UNVERIFIED ? " this command with a token that has acl:write" : "");
	add_command(screen, "top --fresh", notes);
}

/*
 * Adds a note for servers that are down, with the `health` command to run. If no server works and the Raft log is much
 * larger than the snapshot, also warns that the data in the log could not be analyzed.
 */
static void add_health_advice(const struct top_screen *screen, struct buf *notes)
{
	const struct top_report *report = screen->report;
	_cleanup_free_ char *size = top_quantity_text(unexplained_log_bytes(report)), *names = NULL;
	_cleanup_strv_ struct strv down = STRV_INIT;

	if (!source_least_loaded(&report->volumes) && unexplained_log_bytes(report) > 0)
		cmd_add_linef(notes, screen->term, "",
		              "Much of the data may exist only in the Raft log (%s). The plugin needs a working server "
		              "to analyze that data.",
		              size);
	ARRAY_FOR_EACH (files, report->volumes.items, report->volumes.count)
		if (!files->server || !server_is_running(files->server))
			strv_add(&down, files->name);
	if (down.count == 0)
		return;
	names = list_names(&down);
	cmd_add_linef(notes, screen->term, "", "To find out why %s %s down, run:", names,
	              down.count == 1 ? "is" : "are");
	add_command(screen, "health", notes);
}

static void add_gaps(const struct top_screen *screen, struct buf *notes)
{
	_cleanup_strv_ struct strv texts = STRV_INIT;

	gaps_list(&screen->report->gaps, &texts);
	ARRAY_FOR_EACH (text, texts.items, texts.count) {
		_cleanup_free_ char *visible = term_visible(screen->term, *text);

		cmd_add_linef(notes, screen->term, "  ", "not checked: %s", visible);
	}
}

static void add_notes(const struct top_screen *screen)
{
	const struct top_report *report = screen->report;
	_cleanup_buf_ struct buf notes = BUF_TEXT;

	if (report->source != TOP_NO_DATA)
		add_remedies(screen, &notes);
	add_fresh_advice(screen, &notes);
	add_health_advice(screen, &notes);
	add_gaps(screen, &notes);
	if (notes.len > 0)
		buf_addf(screen->out, "\n%s", buf_text(&notes));
}

void top_render(const struct top_report *report, const struct term *term, bool wide, struct buf *out)
{
	const struct top_screen screen = { report, term, wide, wide ? WIDE_ROWS : DETAIL_ROWS, out };

	if (report->source != TOP_FILE)
		top_add_servers(&screen);
	if (report->source != TOP_NO_DATA)
		top_add_data(&screen);
	else
		cmd_add_line(out, term, "Data: unknown, because no snapshot could be read from the volumes.", "  ");
	if (report->has_writes) {
		top_add_writes(&screen);
		top_add_reads(&screen);
	}
	add_notes(&screen);
}
