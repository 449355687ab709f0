/*
 * See include/consul/agent/query_transport.h: asks by exec: all questions in one shell script, or one exec for each where
 * the image has no shell.
 */
#include "consul/agent/query_transport.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "consul/agent/exec_error.h"
#include "util/buf.h"
#include "util/mem.h"
#include "util/random.h"
#include "util/str.h"

/*
 * The script uses curl or wget if the image has one, because each start of the CLI costs the server's container some 40
 * ms of CPU; else, and if that fails, the CLI. Address and token come from the container's environment, as for the CLI,
 * or the token from the first line of stdin. That token is in no argv: curl reads it from stdin, the CLI from its
 * environment, and wget is not used, since it can do neither. HTTPS is left to the CLI unless the certificate is not
 * verified. wget gets no timeout, on which some builds of busybox crash. Each answer ends with a line "BOUNDARY NAME
 * json|text STATUS".
 */
static const char script_head[] =
    "b=$0 k=$1\n"
    "if [ \"$k\" = token ]; then\n"
    "IFS= read -r CONSUL_HTTP_TOKEN || exit; export CONSUL_HTTP_TOKEN; unset CONSUL_HTTP_TOKEN_FILE; shift\n"
    "fi\n"
    "for e; do export \"$e\"; done\n"
    "a=${CONSUL_HTTP_ADDR:-127.0.0.1:8500}\n"
    "case $a in *://*) ;; *) a=http://$a ;; esac\n"
    "v=; [ \"$CONSUL_HTTP_SSL\" = true ] && a=https://${a#*://}\n"
    "case $a,$CONSUL_HTTP_SSL_VERIFY in https://*,false) v=1 ;; esac\n"
    "t=${CONSUL_HTTP_TOKEN:+X-Consul-Token: $CONSUL_HTTP_TOKEN}\n"
    "if [ -n \"$CONSUL_HTTP_TOKEN_FILE\" ]; then g() { false; }\n"
    "elif command -v curl >/dev/null; then g() { printf '%s\\n' \"$t\" | curl -fs -m 5 ${v:+-k} ${t:+-H @-} \"$1\"; }\n"
    "elif [ \"$k\" = token ]; then g() { false; }\n"
    "else g() { wget -q -O - ${v:+--no-check-certificate} ${t:+--header \"$t\"} \"$1\"; }; fi\n"
    "ask() {\n"
    "n=$1 p=$2; shift 2\n"
    "case $v$a in http://*|1https://*)\n"
    "o=$(g \"$a$p\" 2>/dev/null) &&\n"
    "{ printf '%s\\n%s %s json 0\\n' \"$o\" \"$b\" \"$n\"; return; } ;;\n"
    "esac\n"
    "o=$(\"$@\" 2>&1); s=$?; printf '%s\\n%s %s text %s\\n' \"$o\" \"$b\" \"$n\" \"$s\"\n"
    "}\n";

/* Questions that need a leader come last, and are skipped if self (its answer is in o) says that there is none. */
static const char script_leader[] = "case $o in *'\"leader_addr\":\"\"'*|*'leader_addr = \n'*) l=no ;; *) l= ;; esac\n"
                                    "held() { printf 'No cluster leader\\n%s %s text 1\\n' \"$b\" \"$1\"; }\n";

struct question_exec {
	struct ask_exec *way;
	const struct ask_question *question;
	struct strv argv;
	struct kube_exec exec;
	bool started;
};

struct ask_exec {
	struct kube_client *client;
	const struct ask_target *target;
	int64_t deadline_ms;
	char *boundary;
	struct buf input;        /* the token as a line; empty: none */
	struct strv environment; /* variables that the container lacks */
	struct strv argv;
	struct kube_exec exec;                         /* of the script */
	struct question_exec questions[ASK_QUESTIONS]; /* without a shell: one exec each */
	size_t left;
	ask_way_done *done;
	void *context;
};

static void add_question(struct buf *script, const struct ask_question *question)
{
	buf_addf(script, "ask %s '%s'", question->name, question->path);
	for (const char *const *word = question->command; *word; word++)
		buf_addf(script, " %s", *word);
	buf_addc(script, '\n');
}

char *ask_exec_script(void)
{
	struct buf script = BUF_TEXT;

	buf_adds(&script, script_head);
	for (size_t i = 0; i < ASK_QUESTIONS; i++)
		if (!ask_questions[i].needs_leader)
			add_question(&script, &ask_questions[i]);
	buf_adds(&script, script_leader);
	for (size_t i = 0; i < ASK_QUESTIONS; i++) {
		if (!ask_questions[i].needs_leader)
			continue;
		buf_addf(&script, "[ -n \"$l\" ] && held %s || ", ask_questions[i].name);
		add_question(&script, &ask_questions[i]);
	}
	return buf_detach(&script);
}

static bool says_denied(const char *text)
{
	return strstr(text, "Permission denied") || strstr(text, "ACL not found") || strstr(text, " 403 ");
}

/* The outcome of one CLI command. */
static void take_text(const struct ask_question *question, const char *text, size_t length, int64_t status,
                      struct view *view)
{
	struct err *err = ask_question_err(question, view);
	_cleanup_free_ char *words = NULL;

	if (status == 0) {
		if (question->decode_text(text, length, view, err) < 0)
			err_wrap(err, "consul %s", question->command[1]);
		return;
	}
	words = shell_last_words(text, length);
	if (status == 127)
		err_set(err, ERR_FAILED, "the container has no consul command: %s", words);
	else
		err_set(err, says_denied(words) ? ERR_FORBIDDEN : ERR_UNAVAILABLE,
		        "consul %s exits with %" PRId64 ": %s", question->command[1], status, words);
}

static const struct ask_question *question_named(const char *name)
{
	for (size_t i = 0; i < ASK_QUESTIONS; i++)
		if (str_equal(ask_questions[i].name, name))
			return &ask_questions[i];
	return NULL;
}

/* line is what follows the boundary: " NAME json|text STATUS". */
static void take_answer(const char *line, const char *text, size_t length, struct view *view)
{
	char name[16], form[8];
	const struct ask_question *question;
	int status;

	if (sscanf(line, " %15s %7s %d", name, form, &status) != 3 || !(question = question_named(name)) ||
	    err_is_set(ask_question_err(question, view)))
		return;
	if (str_equal(form, "json"))
		ask_take_http(question, 200, text, length, view);
	else
		take_text(question, text, length, status, view);
}

static void take_answers(const char *output, size_t length, const char *boundary, struct view *view)
{
	const char *end = output + length, *start = output;
	size_t boundary_length = strlen(boundary);
	const char *mark;

	while ((mark = memmem(start, (size_t)(end - start), boundary, boundary_length))) {
		const char *line_end = memchr(mark, '\n', (size_t)(end - mark));
		_cleanup_free_ char *line = NULL;

		if (!line_end)
			break;
		line = xstrndup(mark + boundary_length, (size_t)(line_end - mark) - boundary_length);
		take_answer(line, start, (size_t)(mark - start), view);
		start = line_end + 1;
	}
}

void ask_exec_take(const char *output, size_t length, const char *boundary, struct view *view)
{
	take_answers(output, length, boundary, view);
	for (size_t i = 0; i < ASK_QUESTIONS; i++) {
		struct err *err = ask_question_err(&ask_questions[i], view);

		if (!ask_question_is_known(&ask_questions[i], view) && !err_is_set(err))
			err_set(err, ERR_PROTOCOL, "the answer to \"consul %s\" is incomplete",
			        ask_questions[i].command[1]);
	}
}

static void on_question_done(void *context, struct kube_exec *exec)
{
	struct question_exec *asked = context;
	struct ask_exec *way = asked->way;
	struct view *view = way->target->view;

	if (err_is_set(&exec->err)) {
		err_move(ask_question_err(asked->question, view), &exec->err);
	} else {
		const struct buf *text =
		    exec->exit_code && exec->error_output.len ? &exec->error_output : &exec->output;

		take_text(asked->question, buf_text(text), text->len, exec->exit_code, view);
	}
	if (--way->left == 0)
		way->done(way->context);
}

static void start_one(struct ask_exec *way, struct kube_exec *exec, const char *const *argv, kube_exec_done *done,
                      void *context)
{
	*exec = kube_exec_in(way->target->pod, way->target->container, argv);
	if (way->input.len > 0) {
		exec->input = way->input.data;
		exec->input_length = way->input.len;
	}
	kube_exec_start(way->client, exec, way->deadline_ms, done, context);
}

/* Without a shell, `env` sets the variables. */
static void add_command(const struct ask_exec *way, const struct ask_question *question, struct strv *argv)
{
	if (way->environment.count > 0)
		strv_add(argv, "env");
	for (size_t i = 0; i < way->environment.count; i++)
		strv_add(argv, way->environment.items[i]);
	for (const char *const *word = question->command; *word; word++)
		strv_add(argv, *word);
}

static void start_without_shell(struct ask_exec *way)
{
	way->left = ASK_QUESTIONS;
	for (size_t i = 0; i < ASK_QUESTIONS; i++) {
		struct question_exec *asked = &way->questions[i];

		*asked = (struct question_exec){ .way = way, .question = &ask_questions[i], .started = true };
		add_command(way, &ask_questions[i], &asked->argv);
		start_one(way, &asked->exec, (const char *const *)asked->argv.items, on_question_done, asked);
	}
}

static void on_script_done(void *context, struct kube_exec *exec)
{
	struct ask_exec *way = context;

	if (shell_is_missing(&exec->err) && way->input.len == 0) {
		start_without_shell(way);
		return;
	}
	if (shell_is_missing(&exec->err)) {
		err_release(&exec->err);
		err_set(&exec->err, ERR_FAILED,
		        "pod %s: the container has no shell, which exec needs to read the ACL token; use --via tunnel",
		        exec->pod);
	}
	if (err_is_set(&exec->err)) {
		/* Answers from before the failure are kept. */
		take_answers(buf_text(&exec->output), exec->output.len, way->boundary, way->target->view);
		ask_mark_unanswered(way->target->view, &exec->err);
	} else {
		ask_exec_take(buf_text(&exec->output), exec->output.len, way->boundary, way->target->view);
	}
	way->done(way->context);
}

struct ask_exec *ask_exec_start(struct kube_client *client, const struct ask_target *target, const char *token,
                                int64_t deadline_ms, ask_way_done *done, void *context)
{
	struct ask_exec *way = xcalloc(1, sizeof(*way));
	_cleanup_err_ struct err err = ERR_INIT;

	way->client = client;
	way->target = target;
	way->deadline_ms = deadline_ms;
	way->done = done;
	way->context = context;
	if (random_uuid(&way->boundary, &err) < 0)
		abort();
	ask_cli_environment(target->agent, target->pod->ip, &way->environment);
	strv_add(&way->argv, "sh");
	strv_add(&way->argv, "-c");
	strv_take(&way->argv, ask_exec_script());
	strv_add(&way->argv, way->boundary);
	way->input = (struct buf){ .max = BUF_TEXT_MAX, .secret = true };
	if (token)
		strv_add(&way->argv, "token");
	for (size_t i = 0; i < way->environment.count; i++)
		strv_add(&way->argv, way->environment.items[i]);
	if (token) {
		buf_adds(&way->input, token);
		buf_addc(&way->input, '\n');
	}
	start_one(way, &way->exec, (const char *const *)way->argv.items, on_script_done, way);
	return way;
}

void ask_exec_free(struct ask_exec *way)
{
	if (!way)
		return;
	kube_exec_cancel(&way->exec);
	kube_exec_release(&way->exec);
	for (size_t i = 0; i < ASK_QUESTIONS; i++) {
		if (!way->questions[i].started)
			continue;
		kube_exec_cancel(&way->questions[i].exec);
		kube_exec_release(&way->questions[i].exec);
		strv_release(&way->questions[i].argv);
	}
	strv_release(&way->environment);
	strv_release(&way->argv);
	buf_release(&way->input);
	free(way->boundary);
	free(way);
}
