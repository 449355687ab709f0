/* See year.h: runs command lines, and the rule "resume". */
#include "consul/health/assess.h"
#include "tokens.h"
#include "view.h"
#include "year_access.h"
#include "year_backups.h"

#define PLUGIN "kubectl consul "

enum { RESUMES_MAX = 10, HINTS_MAX = 3 };

/* -------------------------------------------------------------------------------------------- command lines */

static enum year_outcome rotate(struct year *year, const struct strv *words)
{
	const struct strv none = STRV_INIT;
	struct rotation_request request = { .certificates = strv_contains(words, "certs"),
		                            .authority = strv_contains(words, "ca"),
		                            .gossip_key = strv_contains(words, "gossip-key") };

	if (strv_contains(words, "--pause") || strv_contains(words, "--pause=false"))
		request.pause = tristate_of(strv_contains(words, "--pause"));
	if (strv_contains(words, "renew"))
		request = (struct rotation_request){
			.certificates = true, .is_renewal = true, .added = &none, .dropped = &none
		};
	return year_rotate(year, &request);
}

static const char *word_after(const struct strv *words, const char *word)
{
	for (size_t i = 1; i < words->count; i++)
		if (str_equal(words->items[i - 1], word))
			return words->items[i];
	return NULL;
}

static int number_after(const struct strv *words, const char *word)
{
	const char *text = word_after(words, word);
	int64_t number;

	return text && str_to_int64(text, &number) == 0 ? (int)number : OMITTED;
}

/* The options --minor, --class and --priority stand for the image, the StorageClass and a values file. */
static enum year_outcome deploy(struct year *year, const struct strv *words)
{
	struct year_request request = year_request(strv_contains(words, "--rollback") ? YEAR_ROLLBACK : YEAR_DEPLOY);
	const char *policy = word_after(words, "--acl-default-policy");
	int *named = request.values.of;

	request.yes = true;
	request.pause = strv_contains(words, "--pause");
	request.resets_acls = strv_contains(words, "--reset-acls");
	if (strv_contains(words, "--tls") || strv_contains(words, "--tls=true"))
		named[FIELD_TLS] = MANIFEST_TLS_ON;
	if (strv_contains(words, "--no-tls") || strv_contains(words, "--tls=false"))
		named[FIELD_TLS] = MANIFEST_TLS_OFF;
	if (policy)
		named[FIELD_ACLS] = str_equal(policy, "deny") ? YEAR_ACLS_DENY : YEAR_ACLS_ALLOW;
	if (strv_contains(words, "--no-acls") || strv_contains(words, "--acls=false"))
		named[FIELD_ACLS] = YEAR_ACLS_OFF;
	named[FIELD_MINOR] = number_after(words, "--minor");
	named[FIELD_CLASS] = number_after(words, "--class");
	named[FIELD_PRIORITY] = number_after(words, "--priority");
	named[FIELD_REPLICAS] = number_after(words, "--replicas");
	return year_deploy_once(year, &request);
}

/* Without an operand, the command restores `latest`. */
static void restore(struct year *year, const struct strv *words)
{
	const char *operand = word_after(words, "restore");
	const struct backup_file *file = operand ? backups_find(year->backups, operand) : NULL;
	enum tristate option = TRISTATE_UNSET;

	if (strv_contains(words, "--restore-acls") || strv_contains(words, "--restore-acls=false"))
		option = tristate_of(strv_contains(words, "--restore-acls"));
	if (operand && *operand != '-' && !file)
		rules_violation(year->model->rules, "resume", "the snapshot %s does not exist", operand);
	backups_request(year->backups, file, option);
	year_restore(year);
}

static enum year_outcome change_servers(struct year *year, const struct strv *words)
{
	const char *verb = words->items[0];

	if (str_equal(verb, "scale"))
		return year_scale_to(year, &(struct goal){ .kind = GOAL_SCALE,
		                                           .replicas = number_after(words, verb),
		                                           .force = strv_contains(words, "--force"),
		                                           .delete_claims = strv_contains(words, "--delete-claims") });
	if (str_equal(verb, "replace"))
		return year_replace_server(year, view_ordinal(word_after(words, verb)));
	if (str_equal(verb, "restart"))
		return year_restart_server(year, EVERY_SERVER);
	if (str_equal(verb, "reap"))
		year_reap(year);
	else if (str_equal(verb, "recover"))
		year_recover(year);
	else if (str_equal(verb, "failover"))
		year_failover(year);
	else if (str_equal(verb, "snapshot"))
		restore(year, words);
	else if (str_equal(verb, "uninstall"))
		year_uninstall(year, strv_contains(words, "--delete-data"));
	else
		rules_violation(year->model->rules, "resume", "the simulation cannot run the command %s", verb);
	return year->last.outcome;
}

static enum year_outcome declare(struct year *year)
{
	const bool is_done = year_access_declare(year->access, year->kill_after);

	year_note_end(year, &(struct err)ERR_INIT, !is_done);
	return is_done ? YEAR_DONE : YEAR_INTERRUPTED;
}

enum year_outcome year_run_command(struct year *year, const char *line)
{
	_cleanup_strv_ struct strv words = STRV_INIT;

	trace(year->model, "COMMAND %s", line);
	strv_split(&words, line, ' ');
	replace_string(&year->last.line, xstrdup(line));
	if (str_starts_with(line, "rotate tokens"))
		return tokens_rotate(year->tokens, &words);
	if (str_equal(line, "declare"))
		return declare(year);
	tokens_follow_command(year->tokens, &words);
	if (str_is_one_of(words.items[0], WORDS("rotate", "renew")))
		return rotate(year, &words);
	if (strv_contains(&words, "--agents"))
		return year_restart_agents(year);
	if (str_is_one_of(words.items[0], WORDS("deploy", "upgrade")))
		return deploy(year, &words);
	return str_equal(words.items[0], "helm") ? year_upgrade_chart(year) : change_servers(year, &words);
}

/* Returns the arguments of the first command in a text that changes the cluster, as a new string, or NULL. */
static char *command_in(const char *text)
{
	for (const char *at = text; at && (at = strstr(at, PLUGIN));) {
		at += strlen(PLUGIN);
		if (!str_starts_with(at, "health") && !str_starts_with(at, "explain") &&
		    !str_starts_with(at, "snapshot save"))
			return xstrndup(at, strcspn(at, "`\n"));
	}
	return NULL;
}

char *year_hinted_command(const struct year *year)
{
	const char *hint = year->last.hint, *line = year->last.line;

	if (line && str_equal(hint, "omit --pause"))
		return xstrndup(line, strlen(line) - strlen(" --pause"));
	if (line && hint && str_ends_with(hint, "specify --no-acls"))
		return xasprintf("%s --no-acls", line);
	if (line && hint && str_starts_with(hint, "add --delete-claims"))
		return xasprintf("%s --delete-claims", line);
	/* The user does not force a change of the version that Consul does not support. */
	if (hint && strstr(hint, "to do it anyway: " PLUGIN "upgrade"))
		return NULL;
	return command_in(hint);
}

/* ------------------------------------------------------------------------------------------------- resuming */

static bool is_about(const struct finding *finding, enum unfinished_kind kind)
{
	if (kind == UNFINISHED_TOKENS)
		return finding_is(finding, FINDING_POD_NOT_READY) || finding_is(finding, FINDING_ACL_LIMITED);
	if (kind == UNFINISHED_RESTORE)
		return finding_is(finding, FINDING_RESTORE_UNFINISHED);
	if (kind == UNFINISHED_DEPLOY)
		return finding_is(finding, FINDING_CHANGE_PAUSED) || finding_is(finding, FINDING_ROLLOUT_UNFINISHED);
	return finding_is(finding, FINDING_ROTATION_UNFINISHED);
}

/*
 * Returns the command that `health` prints for the first unfinished change from `first` on, or NULL if there is none. A
 * deploy that has stopped between two valid states has no finding, and only errors print its command.
 */
static char *resume_command(struct year *year, enum unfinished_kind first)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	enum unfinished_kind kind = first;

	if (year->model->set.is_deleted)
		return first == UNFINISHED_TOKENS ? xstrdup("deploy") : NULL;
	keys_notice_starts(&year->keys, false);
	view_at_once(year->model, &state);
	keys_view(&year->keys, &state);
	view_tokens(year->model, &state);
	sim_journal_observe(&year->journal, year->model, &state);
	sim_journal_read_runs(&year->journal, &state);
	while (kind < UNFINISHED_KINDS && !unfinished_has(&state.unfinished, kind))
		kind++;
	if (kind == UNFINISHED_KINDS)
		return NULL;
	assess(&state, &assessment);
	ARRAY_FOR_EACH (finding, assessment.findings.items, assessment.findings.count) {
		char *command = is_about(finding, kind) ? command_in(finding->command) : NULL;

		if (command)
			return command;
	}
	if (kind != UNFINISHED_DEPLOY && year_is_settled(year))
		rules_violation(year->model->rules, "resume", "health prints no command for the unfinished change %d",
		                (int)kind);
	return unfinished_resume_arguments(&state.unfinished.of[kind]);
}

/* A deploy that fails prints the findings of `health`. Returns their command if it is `recover`, or NULL. */
static char *advised_recovery(struct year *year)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	view_at_once(year->model, &state);
	assess(&state, &assessment);
	ARRAY_FOR_EACH (finding, assessment.findings.items, assessment.findings.count)
		if (finding->command && str_starts_with(finding->command, PLUGIN "recover"))
			return command_in(finding->command);
	return NULL;
}

enum year_outcome year_follow(struct year *year, const char *line)
{
	enum year_outcome outcome = year_run_command(year, line);

	for (int hints = 0; outcome >= YEAR_REFUSED && hints < HINTS_MAX; hints++) {
		_cleanup_free_ char *hinted =
		    year->last.is_refusal ? year_hinted_command(year) : advised_recovery(year);

		if (!hinted)
			break;
		outcome = year_run_command(year, hinted);
	}
	return outcome;
}

void year_resume_rotation(struct year *year)
{
	_cleanup_free_ char *command = resume_command(year, UNFINISHED_CERTIFICATE);

	if (command)
		year_run_command(year, command);
}

void year_finish_changes(struct year *year)
{
	struct rules *rules = year->model->rules;

	for (int i = 0; rules->violations == 0; i++) {
		_cleanup_free_ char *command = resume_command(year, UNFINISHED_TOKENS);
		enum year_outcome outcome;

		if (!command)
			break;
		outcome = i < RESUMES_MAX ? year_follow(year, command) : YEAR_INTERRUPTED;
		if (outcome == YEAR_REFUSED || outcome == YEAR_INTERRUPTED)
			rules_violation(rules, "resume", "the printed command \"%s\" does not finish the change: %s",
			                command, year->last.message ? year->last.message : "it is printed again");
		year->story->totals->resumed++;
	}
	if (rules->violations == 0 && restore_rules_is_pending(year))
		rules_violation(rules, "resume", "nothing is reported, although a restore is unfinished");
	if (rules->violations == 0 && (year->keys.owes_pause || year->keys.is_paused) && keys_uses_tls(&year->keys) &&
	    !year->keys.has_lost_record)
		rules_violation(rules, "resume", "nothing is reported, although the CA has not been replaced");
}
