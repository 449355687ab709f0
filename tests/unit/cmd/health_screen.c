/* The screen of health, from snapshots: what a person sees in a narrow terminal, in a pipe, without UTF-8. */
#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "cmd/screen/health.h"
#include "consul/model/tls/certificate.h"
#include "util/mem.h"
#include "util/str.h"

static struct cluster_state snapshot;
static struct assessment assessment;

static const struct term pipe_term = { .utf8 = true };
static const struct term narrow = { .is_tty = true, .utf8 = true, .width = 60 };

static void setup(void)
{
	snapshot = (struct cluster_state)CLUSTER_STATE_INIT;
	sample_init(&snapshot, 3);
}

static void teardown(void)
{
	assessment_release(&assessment);
	cluster_state_release(&snapshot);
}

TestSuite(health_screen, .init = setup, .fini = teardown);

static char *screen(const struct term *term, struct health_screen_options options)
{
	struct buf out = BUF_TEXT;

	options.program = "kubectl consul";
	assess(&snapshot, &assessment);
	health_screen(&snapshot, &assessment, &options, term, &out);
	return buf_detach(&out);
}

static char *members(void)
{
	struct health_screen_options options = { .program = "kubectl consul" };
	struct buf out = BUF_TEXT;

	assess(&snapshot, &assessment);
	health_screen_members(&snapshot, &assessment, &options, &pipe_term, &out);
	return buf_detach(&out);
}

static bool has_line(const char *text, const char *line)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	strv_split(&lines, text, '\n');
	return strv_contains(&lines, line);
}

Test(health_screen, a_healthy_cluster_has_a_verdict_and_a_row_for_each_server)
{
	_cleanup_free_ char *text = screen(&pipe_term, (struct health_screen_options){ 0 });
	_cleanup_strv_ struct strv lines = STRV_INIT;

	strv_split(&lines, text, '\n');
	cr_assert_eq(lines.count, 9, "%s", text);
	cr_assert(str_starts_with(lines.items[0], "HEALTHY  "));
	cr_assert(strstr(lines.items[0], "3/3 voters · leader consul-0 · tolerates 1 failure"));
	cr_assert(str_starts_with(lines.items[2], "SERVER"));
	cr_assert(str_starts_with(lines.items[3], "consul-0   Running   alive    leader"), "%s", lines.items[3]);
	cr_assert(str_starts_with(lines.items[5], "consul-2   Running   alive    follower"));
	cr_assert_str_eq(lines.items[7], "encrypted  gossip · RPC, verified; plain: HTTP API");
}

/* Every server presents this certificate. */
static void present_certificate(int64_t days_left)
{
	for (size_t i = 0; i < snapshot.server_count; i++) {
		struct certificate *certificate = &snapshot.servers[i].view.certificate;

		certificate->known = true;
		certificate->not_after = SAMPLE_NOW + days_left * 86400 + 1;
		certificate->fingerprint = xstrdup("aa");
	}
}

Test(health_screen, what_is_encrypted_fits_in_eighty_columns)
{
	_cleanup_free_ char *text = NULL, *ascii = NULL;

	present_certificate(364);
	text = screen(&(struct term){ .is_tty = true, .utf8 = true, .width = 80 }, (struct health_screen_options){ 0 });
	cr_assert(has_line(text, "encrypted  gossip · RPC, verified · HTTPS; server certificate: 364 days left"), "%s",
	          text);
	assessment_release(&assessment);
	ascii = screen(&(struct term){ .is_tty = true, .width = 60 }, (struct health_screen_options){ 0 });
	for (const char *at = ascii; *at; at++)
		cr_assert_geq(*at, 0, "%s", ascii);
	cr_assert_not_null(strstr(ascii, "certificate: 364"), "%s", ascii);
}

Test(health_screen, without_answers_there_is_no_encryption_line)
{
	_cleanup_free_ char *text = NULL;

	for (size_t i = 0; i < 3; i++)
		sample_silence(&snapshot, i, ERR_TIMEOUT, "no answer in 5 s");
	text = screen(&pipe_term, (struct health_screen_options){ 0 });
	cr_assert_null(strstr(text, "\nencrypted  "), "%s", text);
	cr_assert_null(strstr(text, "\nplain  "), "%s", text);
}

Test(health_screen, without_headers)
{
	_cleanup_free_ char *text = screen(&pipe_term, (struct health_screen_options){ .no_headers = true });

	cr_assert_null(strstr(text, "SERVER"));
	cr_assert_not_null(strstr(text, "consul-1"));
}

Test(health_screen, wide_has_address_and_way)
{
	_cleanup_free_ char *text = screen(&pipe_term, (struct health_screen_options){ .wide = true });

	cr_assert_not_null(strstr(text, "ASKED BY"));
	cr_assert_not_null(strstr(text, "10.0.0.12"));
	cr_assert_not_null(strstr(text, "tunnel"));
}

Test(health_screen, a_finding_has_code_cause_and_next)
{
	_cleanup_free_ char *text = NULL;

	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	snapshot.servers[1].startup_error = STARTUP_OTHER;
	snapshot.servers[1].exit_message = xstrdup("invalid config key");
	text = screen(&pipe_term, (struct health_screen_options){ 0 });
	cr_assert(str_starts_with(text, "DEGRADED  "));
	cr_assert_not_null(strstr(text, "consul-1   CrashLoopBackOff"), "%s", text);
	cr_assert_not_null(strstr(text, "degraded CON107"), "%s", text);
	cr_assert_not_null(strstr(text, "    cause "));
	cr_assert_not_null(strstr(text, "    next   kubectl "));
	cr_assert(has_line(text, "More on a finding: kubectl consul explain CON107"));
}

Test(health_screen, no_line_is_wider_than_the_terminal)
{
	_cleanup_free_ char *text = NULL;
	_cleanup_strv_ struct strv lines = STRV_INIT;

	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	sample_stop(&snapshot, 2, "CrashLoopBackOff");
	text = screen(&narrow, (struct health_screen_options){ 0 });
	strv_split(&lines, text, '\n');
	for (size_t i = 0; i < lines.count; i++)
		cr_assert(term_text_width(lines.items[i]) <= 60 || str_starts_with(lines.items[i], "    next "), "%s",
		          lines.items[i]);
}

Test(health_screen, wraps_commands_so_that_they_can_be_pasted)
{
	_cleanup_free_ char *text = NULL;
	_cleanup_strv_ struct strv lines = STRV_INIT;
	bool goes_on = false;

	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	text = screen(&(struct term){ .is_tty = true, .width = 40 }, (struct health_screen_options){ 0 });
	strv_split(&lines, text, '\n');
	for (size_t i = 0; i < lines.count; i++) {
		cr_assert_leq(term_text_width(lines.items[i]), 40, "%s", lines.items[i]);
		goes_on = goes_on || str_ends_with(lines.items[i], " \\");
	}
	cr_assert(goes_on, "%s", text);
}

/* All three restarted a minute ago and run on one node, and gossip is not encrypted. */
static void add_small_problems(void)
{
	for (size_t i = 0; i < 3; i++) {
		struct kube_container *container = &snapshot.servers[i].pod.containers[0];

		container->restarts = 1;
		container->was_terminated = true;
		container->last_exit_code = 137;
		container->last_finished_at = SAMPLE_NOW - 62;
		container->started_at = SAMPLE_NOW - 60;
		replace_string(&snapshot.servers[i].pod.node, xstrdup("node-0"));
		snapshot.servers[i].view.self.gossip_encrypted = false;
		snapshot.servers[i].view.self.leave_on_terminate = 0;
	}
}

static const struct term small = { .is_tty = true, .utf8 = true, .width = 80, .rows = 24 };

static void assert_one_screen(const char *text)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	strv_split(&lines, text, '\n');
	cr_assert_leq(lines.count, 24, "%s", text); /* the last one is the prompt */
	for (size_t i = 0; i < lines.count; i++)
		cr_assert_leq(term_text_width(lines.items[i]), 80, "%s", text);
}

Test(health_screen, small_problems_fit_on_one_screen)
{
	_cleanup_free_ char *text = NULL;

	add_small_problems();
	text = screen(&small, (struct health_screen_options){ 0 });
	assert_one_screen(text);
	cr_assert(has_line(text, "    also   consul-1 and consul-2"), "%s", text);
	cr_assert(strstr(text, "1 note: "), "%s", text);
	cr_assert_null(strstr(text, "CON508"), "%s", text);
}

Test(health_screen, more_warnings_than_fit_are_counted)
{
	_cleanup_free_ char *text = NULL;

	add_small_problems();
	present_certificate(20);
	snapshot.budget.known = true;
	snapshot.budget.exists = false;
	replace_string(&snapshot.servers[1].view.self.version, xstrdup("1.7.0"));
	text = screen(&small, (struct health_screen_options){ 0 });
	assert_one_screen(text);
	cr_assert(str_starts_with(text, "HEALTHY  "), "%s", text);
	cr_assert(strstr(text, "warning CON110"), "%s", text);
	cr_assert(strstr(text, " more warnings: ") && strstr(text, "No PodDisruptionBudget"), "%s", text);
}

Test(health_screen, the_verdict_of_a_long_report_stays_on_the_screen)
{
	_cleanup_free_ char *text = NULL, *piped = NULL;

	for (size_t i = 0; i < 3; i++)
		sample_stop(&snapshot, i, i == 0 ? "CrashLoopBackOff" : "ImagePullBackOff");
	text = screen(&(struct term){ .is_tty = true, .width = 80, .rows = 12 }, (struct health_screen_options){ 0 });
	cr_assert(strstr(strstr(text, "\nMore on a finding"), "\n\nUNKNOWN  "), "%s", text);
	assessment_release(&assessment);
	piped = screen(&pipe_term, (struct health_screen_options){ 0 });
	cr_assert_null(strstr(piped, "\n\nUNKNOWN  "), "%s", piped);
}

Test(health_screen, wide_has_every_finding)
{
	_cleanup_free_ char *text = NULL;

	add_small_problems();
	text = screen(&pipe_term, (struct health_screen_options){ .wide = true });
	cr_assert_not_null(strstr(text, "consul-2 restarted recently"), "%s", text);
	cr_assert_not_null(strstr(text, "info CON508"), "%s", text);
	cr_assert_null(strstr(text, "    also "), "%s", text);
	cr_assert_null(strstr(text, " note"), "%s", text);
}

Test(health_screen, a_quoted_part_of_a_command_is_not_broken)
{
	_cleanup_free_ char *text = NULL;

	snapshot.budget.known = true;
	snapshot.budget.exists = false;
	replace_string(&snapshot.set.selector, xstrdup("app=a b"));
	snapshot.set.selector_exact = true;
	text = screen(&(struct term){ .is_tty = true, .width = 40 }, (struct health_screen_options){ 0 });
	cr_assert_not_null(strstr(text, " \\\n           '{"), "%s", text);
	cr_assert_not_null(strstr(text, "\"a b\""), "%s", text);
}

Test(health_screen, is_ascii_without_utf8)
{
	_cleanup_free_ char *text =
	    screen(&(struct term){ .is_tty = true, .width = 80 }, (struct health_screen_options){ 0 });

	for (const char *at = text; *at; at++)
		cr_assert_geq(*at, 0, "%s", text);
}

Test(health_screen, escapes_control_characters_in_names)
{
	_cleanup_free_ char *text = NULL, *list = NULL;

	sample_add_member(&snapshot, "\033[2Jevil\r", "10.9.9.9", MEMBER_FAILED, true);
	replace_string(&snapshot.servers[1].pod.node, xstrdup("\033]0;title\007"));
	text = screen(&pipe_term, (struct health_screen_options){ 0 });
	assessment_release(&assessment);
	list = members();
	cr_assert_null(strchr(text, '\033'));
	cr_assert_null(strchr(text, '\007'));
	cr_assert_null(strchr(list, '\033'));
	cr_assert_null(strchr(list, '\r'));
}

Test(health_screen, members_of_a_healthy_cluster_end_as_the_old_example_did)
{
	_cleanup_free_ char *text = members();

	cr_assert(has_line(text, "all 3 servers report the same members"));
	cr_assert(str_ends_with(text, "\ncluster is healthy\n"));
}

Test(health_screen, members_show_servers_with_another_list)
{
	_cleanup_free_ char *text = NULL;

	sample_see(&snapshot, 2, "consul-1", MEMBER_FAILED);
	text = members();
	cr_assert_not_null(strstr(text, "consul-2 disagrees: it lists consul-1 as failed"), "%s", text);
	cr_assert_null(strstr(text, "cluster is healthy"));
}

Test(health_screen, members_show_servers_that_did_not_answer)
{
	_cleanup_free_ char *text = NULL;

	sample_silence(&snapshot, 1, ERR_TIMEOUT, "timed out");
	text = members();
	cr_assert_not_null(strstr(text, "consul-1 did not respond: timed out"), "%s", text);
}
