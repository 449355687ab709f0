/*
 * The matrix of unfinished changes. Each seed is one row: a change that is killed after each of its writes in turn.
 * Every such state is followed by every command that changes a cluster, each in its own process. There are no other
 * faults.
 *
 * A cell passes if the command succeeds, or if it is refused and a printed command succeeds. A refusal that prints no
 * command must not be due to the unfinished change. Afterward, the printed commands must finish all changes. The rules
 * of year.h, keys.h, tokens.h and year_access.h apply throughout.
 */
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "year.h"

#define DENY "--acl-default-policy deny"

enum { WRITES_OF_A_CHANGE_MAX = 100 };

enum start { PLAIN, TLS = 1, ALLOWS = 2, DENIES = 4, CHART = 8, FIVE = 16, OLD_RECORD = 32, LOST = 64, NEW = 128 };

static const struct row {
	unsigned start; /* a set of enum start */
	const char *before, *change;
} rows[] = {
	{ PLAIN, NULL, "deploy --priority 2" },
	{ PLAIN, NULL, "deploy --minor 16" },
	{ PLAIN, NULL, "deploy --class 1" },
	{ PLAIN, NULL, "deploy --replicas 5" },
	{ PLAIN, NULL, "deploy --tls --pause" },
	{ PLAIN, "deploy --tls --pause", "deploy --tls" },
	{ TLS, NULL, "deploy --no-tls --pause" },
	{ PLAIN, NULL, "deploy " DENY " --pause" },
	{ ALLOWS, NULL, "deploy " DENY },
	{ DENIES | NEW, NULL, "deploy --no-tls --replicas 3 --priority 1 --class 0 --minor 14 " DENY },
	{ DENIES | LOST, NULL, "deploy --priority 2" },
	{ PLAIN, "deploy --priority 2", "upgrade --rollback" },
	{ PLAIN, NULL, "scale 5" },
	{ FIVE, NULL, "scale 3 --delete-claims" },
	{ PLAIN, NULL, "restart" },
	{ PLAIN, NULL, "replace consul-0" },
	{ PLAIN, "scale 5", "failover" },
	{ TLS, NULL, "rotate certs" },
	{ TLS, NULL, "rotate ca" },
	{ TLS, NULL, "rotate ca --pause" },
	{ TLS | OLD_RECORD, NULL, "rotate ca --pause" },
	{ TLS, "rotate ca --pause", "rotate ca" },
	{ FIVE, "scale 3", "rotate gossip-key" },
	{ CHART, NULL, "rotate certs" },
	{ CHART, NULL, "rotate ca --pause" },
	{ CHART | OLD_RECORD, NULL, "rotate ca --pause" },
	{ CHART, "rotate ca --pause", "rotate ca" },
	{ CHART, NULL, "rotate gossip-key" },
	{ PLAIN, NULL, "snapshot restore" },
	{ PLAIN, NULL, "snapshot restore --restore-acls" },
	{ DENIES | LOST, NULL, "snapshot restore" },
	{ DENIES, NULL, "rotate tokens --pause" },
	{ DENIES, "rotate tokens --pause", "rotate tokens" },
	{ DENIES, NULL, "rotate tokens --only management,recovery" },
	{ CHART, NULL, "rotate tokens --pause=false" },
	{ DENIES, NULL, "declare" },
	{ DENIES, "declare", "declare" },
};

enum owner_of_servers { OF_DEPLOY = 1, OF_CHART = 2, OF_BOTH = 3 };

/*
 * "renew" is the stage of deploy that issues a certificate, "declare" the stage for the clients of a values file, and
 * "helm" follows advice to upgrade the release.
 */
static const struct {
	enum owner_of_servers of;
	const char *line;
} followers[] = {
	{ OF_DEPLOY, "deploy" },
	{ OF_DEPLOY, "deploy --priority 3" },
	{ OF_DEPLOY, "deploy --class 1" },
	{ OF_DEPLOY, "deploy --tls" },
	{ OF_DEPLOY, "deploy --no-tls" },
	{ OF_DEPLOY, "deploy " DENY },
	{ OF_DEPLOY, "upgrade --minor 16" },
	{ OF_DEPLOY, "upgrade --rollback" },
	{ OF_DEPLOY, "renew" },
	{ OF_DEPLOY, "declare" },
	{ OF_DEPLOY, "uninstall" },
	{ OF_CHART, "helm" },
	{ OF_BOTH, "scale 5" },
	{ OF_BOTH, "scale 1 --force --delete-claims" },
	{ OF_BOTH, "restart" },
	{ OF_BOTH, "replace consul-1" },
	{ OF_BOTH, "reap" },
	{ OF_BOTH, "recover" },
	{ OF_BOTH, "failover" },
	{ OF_BOTH, "snapshot restore" },
	{ OF_BOTH, "rotate certs" },
	{ OF_BOTH, "rotate ca" },
	{ OF_BOTH, "rotate ca --pause" },
	{ OF_BOTH, "rotate gossip-key" },
	{ OF_BOTH, "rotate tokens" },
	{ OF_BOTH, "rotate tokens --only clients" },
};

/* These are the exit codes of the processes. */
enum cell { CELL_PROGRESS, CELL_REDIRECTED, CELL_IMPOSSIBLE, CELL_FAULT, CELL_NOT_KILLED };

int story_matrix_rows(void)
{
	return (int)ARRAY_SIZE(rows);
}

static const struct row *row_of(uint64_t seed)
{
	return &rows[(seed - 1) % ARRAY_SIZE(rows)];
}

int story_matrix_servers(uint64_t seed)
{
	return row_of(seed)->start & FIVE ? 5 : 3;
}

/* -------------------------------------------------------------------------------------------------- a cell */

/* A refusal without a command is right only if finishing the change does not lift it. */
static enum cell judge_bare_refusal(struct year *year, const char *line)
{
	_cleanup_free_ char *message = xstrdup(year->last.message);

	year_finish_changes(year);
	year_follow(year, line);
	if (!year->last.is_refusal)
		rules_violation(year->model->rules, "resume", "the refusal does not name the unfinished change: %s",
		                message);
	return CELL_IMPOSSIBLE;
}

static enum cell run_cell(struct year *year, const char *line)
{
	enum year_outcome outcome = year_run_command(year, line);
	_cleanup_free_ char *hinted = year_hinted_command(year);
	enum cell cell = CELL_PROGRESS;

	/* A run can be refused after a stage that has made progress. */
	if (year->last.is_refusal && !hinted)
		cell = judge_bare_refusal(year, line);
	else if (year->last.is_refusal) {
		outcome = year_follow(year, hinted);
		cell = CELL_REDIRECTED;
	}
	if (cell != CELL_IMPOSSIBLE && (outcome == YEAR_REFUSED || outcome == YEAR_INTERRUPTED))
		rules_violation(year->model->rules, "resume", "\"%s\" makes no progress: %s", hinted ? hinted : line,
		                year->last.message);
	year_finish_changes(year);
	return year->model->rules->violations > 0 ? CELL_FAULT : cell;
}

static enum cell wait_for_cell(pid_t pid)
{
	int status;

	if (pid < 0 || waitpid(pid, &status, 0) != pid || !WIFEXITED(status))
		return CELL_FAULT;
	return (enum cell)WEXITSTATUS(status);
}

static void fork_cell(struct year *year, const struct row *row, int write, const char *line)
{
	struct totals *totals = year->story->totals;
	enum cell cell;
	pid_t pid;

	trace(year->model, "CELL \"%s\" after write %d", line, write);
	pid = fork();
	if (pid == 0)
		_exit((int)run_cell(year, line));
	cell = wait_for_cell(pid);
	totals->cells++;
	totals->redirected_cells += cell == CELL_REDIRECTED;
	totals->impossible_cells += cell == CELL_IMPOSSIBLE;
	totals->faulty_cells += cell == CELL_FAULT;
	if (cell == CELL_FAULT)
		printf("    in the cell: \"%s\", killed after write %d, then \"%s\"\n", row->change, write, line);
}

static void run_cells(struct year *year, const struct row *row, int write)
{
	/* Until a first deploy has created the StatefulSet, there is no cluster for other commands to change. */
	if ((row->start & NEW) && year->model->set.is_deleted) {
		fork_cell(year, row, write, row->change);
		return;
	}
	ARRAY_FOR_EACH (follower, followers, ARRAY_SIZE(followers))
		if (follower->of & (row->start & CHART ? OF_CHART : OF_DEPLOY))
			fork_cell(year, row, write, follower->line);
}

/* --------------------------------------------------------------------------------------------------- a row */

static enum cell interrupt_and_follow(struct year *year, const struct row *row, int write)
{
	const int64_t faults = year->story->totals->faulty_cells;

	year->kill_after = write;
	year_run_command(year, row->change);
	year->kill_after = 0;
	if (year->model->rules->violations > 0)
		return CELL_FAULT;
	if (!year->last.was_killed)
		return CELL_NOT_KILLED;
	if (row->start & OLD_RECORD)
		year_forget_intent(year);
	run_cells(year, row, write);
	return year->story->totals->faulty_cells > faults ? CELL_FAULT : CELL_PROGRESS;
}

static void prepare(struct year *year, const struct row *row)
{
	const enum year_acls acls = row->start & DENIES   ? YEAR_ACLS_DENY
	                            : row->start & ALLOWS ? YEAR_ACLS_ALLOW
	                                                  : YEAR_ACLS_OFF;

	year_stop_faults(year);
	year_deploy_with(year, row->start & TLS, acls);
	year_keys_begin(year, row->start & CHART, true);
	year_save(year);
	if (row->before && year_run_command(year, row->before) == YEAR_REFUSED)
		rules_violation(year->model->rules, "resume", "the row's first command is refused: %s",
		                year->last.message);
	if (row->start & NEW)
		year_uninstall(year, true);
	if (row->start & LOST)
		year_lose_data(year);
}

void story_matrix(struct story *story)
{
	const struct row *row = row_of(story->model.seed);
	struct year *year = year_new(story, false);
	enum cell result = CELL_PROGRESS;
	bool has_fault = false;
	int write = 0;

	prepare(year, row);
	while (story->rules.violations == 0 && result != CELL_NOT_KILLED) {
		const pid_t pid = fork();

		write++;
		if (pid == 0)
			_exit((int)interrupt_and_follow(year, row, write));
		result = wait_for_cell(pid);
		has_fault |= result == CELL_FAULT;
		if (write == WRITES_OF_A_CHANGE_MAX)
			rules_violation(&story->rules, "resume", "\"%s\" never ends", row->change);
	}
	if (has_fault || write < 2)
		rules_violation(&story->rules, "resume", "the row \"%s\" has a faulty cell, or none", row->change);
	year_free(year);
}
