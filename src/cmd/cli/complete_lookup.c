/* This file looks up completion candidates in the kubeconfig and on the API server. */
#include "cmd/cli/complete.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

#include "cmd/common/connect.h"
#include "consul/observe/discovery/statefulset.h"
#include "consul/health/assess.h"
#include "consul/model/app/reference.h"
#include "consul/plan/plan.h"
#include "kube/config/kubeconfig.h"
#include "kube/rest/batch.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

/* This title identifies completion requests in the API server's audit log. */
#define TITLE                "kubectl consul __complete"
#define NAMESPACES_PATH      "/api/v1/namespaces?limit=500"
#define STORAGE_CLASSES_PATH "/apis/storage.k8s.io/v1/storageclasses?limit=500"
#define DEFAULT_CLASS        "storageclass.kubernetes.io/is-default-class"

struct lookup {
	struct cmd_context *context;
	struct completion *completion;
	struct consul_cluster *cluster;
	int64_t deadline_ms;
};

/* --------------------------------------------------------------------------------------- kubeconfig */

static void add_from_kubeconfig(const struct lookup *lookup)
{
	const struct cmd_environment *environment = lookup->context->environment;
	struct completion *completion = lookup->completion;
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_kubeconfig_ struct kubeconfig config = KUBECONFIG_INIT;
	int status = kubeconfig_load(&config, lookup->context->global->kubeconfig, environment->kubeconfig,
	                             environment->home, &err);

	for (size_t i = 0; status == 0 && completion->kind == COMPLETE_CONTEXT && i < config.context_count; i++)
		complete_add(completion, config.contexts[i].name,
		             str_equal(config.contexts[i].name, config.current_context) ? "current" : NULL);
	for (size_t i = 0; status == 0 && completion->kind == COMPLETE_CLUSTER && i < config.cluster_count; i++)
		complete_add(completion, config.clusters[i].name, config.clusters[i].server);
	for (size_t i = 0; status == 0 && completion->kind == COMPLETE_USER && i < config.user_count; i++)
		complete_add(completion, config.users[i].name, NULL);
}

/* --------------------------------------------------------------------------------------- API server */

/*
 * Returns the items of the list at `path`, or NULL if the list cannot be read. The result is borrowed from *ret_list.
 */
static const cJSON *get_items(struct lookup *lookup, const char *path, cJSON **ret_list)
{
	_cleanup_err_ struct err err = ERR_INIT;
	const cJSON *items = NULL;

	if (kube_client_get(lookup->cluster->client, path, lookup->deadline_ms, ret_list, &err) < 0 ||
	    kube_list_items(*ret_list, &items, &err) < 0)
		return NULL;
	return items;
}

static const char *storage_class_note(const cJSON *item)
{
	return str_equal(json_string_at(item, "metadata.annotations|" DEFAULT_CLASS), "true") ? "the default class"
	                                                                                      : NULL;
}

static void add_names(struct lookup *lookup, const char *path, const char *(*note)(const cJSON *item))
{
	_cleanup_json_ cJSON *list = NULL;
	const cJSON *items = get_items(lookup, path, &list);

	JSON_FOR_EACH (item, items) {
		const char *name = json_string_at(item, "metadata.name");

		if (name)
			complete_add(lookup->completion, name, note ? note(item) : NULL);
	}
}

static void add_set(struct lookup *lookup, const cJSON *item)
{
	_cleanup_free_ char *description = NULL;
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_(kube_statefulset_release) struct kube_statefulset set = KUBE_STATEFULSET_INIT;

	if (kube_statefulset_decode(item, &set, &err) == 0 && discover_runs_servers(&set, NULL)) {
		description = xasprintf("%lld server%s", (long long)set.replicas, PLURAL(set.replicas));
		complete_add(lookup->completion, set.name, description);
	}
}

static void add_sets(struct lookup *lookup)
{
	_cleanup_free_ char *path = kube_list_path(KUBE_STATEFULSETS, lookup->cluster->namespace_name, "limit=500");
	_cleanup_json_ cJSON *list = NULL;
	const cJSON *items = get_items(lookup, path, &list);

	JSON_FOR_EACH (item, items)
		add_set(lookup, item);
}

/* Offers both KIND/NAME and, once the user has typed a namespace and a slash, NAMESPACE/KIND/NAME. */
static void add_workload(struct completion *completion, const struct app_kind *kind, const cJSON *item)
{
	const char *name = json_string_at(item, "metadata.name"),
	           *namespace_name = json_string_at(item, "metadata.namespace");
	_cleanup_free_ char *plain = NULL, *qualified = NULL;

	if (!name || !namespace_name)
		return;
	plain = xasprintf("%s/%s", kind->word, name);
	qualified = xasprintf("%s/%s", namespace_name, plain);
	if (!strv_contains(&completion->values, plain))
		complete_add(completion, plain, namespace_name);
	if (strchr(completion->typed, '/'))
		complete_add(completion, qualified, NULL);
}

/* Pods, Jobs and ReplicaSets are numerous, so they are listed only after the user has typed their kind. */
static bool is_kind_wanted(const struct app_kind *kind, const char *typed)
{
	_cleanup_free_ char *first = xasprintf("%s/", kind->word), *second = xasprintf("/%s/", kind->word);

	return kind->can_restart || kind->resource == KUBE_CRONJOBS || str_starts_with(typed, first) ||
	       strstr(typed, second);
}

static void add_workloads(struct lookup *lookup)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(lookup->cluster->client, lookup->deadline_ms);
	_cleanup_err_ struct err err = ERR_INIT;
	const struct kube_call metadata = { .wants_metadata = true };
	size_t index = 0;

	for (const struct app_kind *kind = app_kinds; kind->word; kind++) {
		if (!is_kind_wanted(kind, lookup->completion->typed))
			continue;
		kube_batch_add(&batch, kube_list_path(kind->resource, NULL, "limit=500"), metadata);
		kube_batch_add(&batch, kube_list_path(kind->resource, lookup->cluster->namespace_name, "limit=500"),
		               metadata);
	}
	if (kube_batch_wait(&batch, &err) < 0)
		return;
	for (const struct app_kind *kind = app_kinds; kind->word; kind++) {
		const cJSON *list;

		if (!is_kind_wanted(kind, lookup->completion->typed))
			continue;
		list = batch.calls[index]->json ? batch.calls[index]->json : batch.calls[index + 1]->json;
		index += 2;
		JSON_FOR_EACH (item, json_get(list, "items"))
			add_workload(lookup->completion, kind, item);
	}
}

/* ------------------------------------------------------------------------------------------ servers */

static void add_servers(const struct cluster_state *state, struct completion *completion)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	assess(state, &assessment);
	ARRAY_FOR_EACH (status, assessment.servers, assessment.server_count)
		if (status->server->has_pod)
			complete_add(completion, status->server->name,
			             status->leader  ? "leader"
			             : status->voter ? "follower"
			                             : NULL);
}

/* Adds the objects that `reap --prune` would act on. Each description is the step that the command would take. */
static void add_remains(struct cluster_state *state, struct completion *completion)
{
	const struct goal goal = { .kind = GOAL_REAP, .prune = true };
	_cleanup_(steps_release) struct steps steps = STEPS_INIT;
	_cleanup_(decision_release) struct decision last = DECISION_INIT;

	plan_forward(state, &goal, &steps, &last);
	for (size_t i = 0; i < steps.count; i++)
		if (steps.items[i].subject)
			complete_add(completion, steps.items[i].subject, steps.items[i].text);
	if (steps.count == 0 && last.kind == DECISION_DONE)
		complete_hint(completion, "There is nothing to reap.");
}

static void add_observed(struct lookup *lookup)
{
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (cluster_observe(lookup->cluster, 0, lookup->deadline_ms - clock_monotonic_ms(), &state, &err) < 0)
		return;
	if (lookup->completion->kind == COMPLETE_SERVER)
		add_servers(&state, lookup->completion);
	else
		add_remains(&state, lookup->completion);
}

/* Looks up candidates on the API server. Standard input is /dev/null at this point, so nothing can prompt the user. */
static void add_from_cluster(struct lookup *lookup)
{
	_cleanup_err_ struct err err = ERR_INIT;

	lookup->context->connection = connect_new();
	if (connect_open(lookup->context, &lookup->cluster, &err) == 0) {
		if (lookup->completion->kind == COMPLETE_NAMESPACE)
			add_names(lookup, NAMESPACES_PATH, NULL);
		else if (lookup->completion->kind == COMPLETE_STORAGE_CLASS)
			add_names(lookup, STORAGE_CLASSES_PATH, storage_class_note);
		else if (lookup->completion->kind == COMPLETE_SET)
			add_sets(lookup);
		else if (lookup->completion->kind == COMPLETE_WORKLOAD)
			add_workloads(lookup);
		else
			add_observed(lookup);
	}
	connect_free(lookup->context, TAKE(lookup->context->connection), ERR_NONE);
}

/*
 * Adds the candidates of completion->kind from the kubeconfig or from the API server. A failed lookup adds no
 * candidates and reports no error.
 */
static void add_candidates(struct cmd_context *context, struct completion *completion)
{
	struct lookup lookup = { .context = context,
		                 .completion = completion,
		                 .deadline_ms = clock_monotonic_ms() + COMPLETE_LOOKUP_MS };

	if (completion->kind == COMPLETE_CONTEXT || completion->kind == COMPLETE_CLUSTER ||
	    completion->kind == COMPLETE_USER)
		add_from_kubeconfig(&lookup);
	else
		add_from_cluster(&lookup);
}

/* ---------------------------------------------------------------------------------------- the program */

static volatile sig_atomic_t is_alone; /* True if this process is a session leader. */

/*
 * Starts a new session. Otherwise, a credential plugin that opens /dev/tty could prompt for a password in the middle of
 * the user's command line. In a new session, the credential plugin has no terminal, and its processes can be terminated
 * as a group.
 */
static void leave_terminal(void)
{
	is_alone = setsid() > 0 || getsid(0) == getpid();
}

/*
 * Terminates any processes that credential plugins left running. This function is safe to call from a signal handler.
 */
static void end_others(void)
{
	if (!is_alone)
		return;
	signal(SIGTERM, SIG_IGN);
	kill(0, SIGTERM);
}

/*
 * Handles SIGALRM by printing an empty result and exiting. This covers any call that blocks, for example because the
 * kubeconfig is a pipe, a DNS server does not respond, or a directory has become unavailable.
 */
static void give_up(int signal_number)
{
	static const char nothing[] = ":4\n";
	ssize_t written = write(STDOUT_FILENO, nothing, sizeof(nothing) - 1);

	(void)signal_number;
	(void)written;
	end_others();
	_exit(0);
}

/* Schedules give_up to run after `milliseconds`. A value of 0 cancels the timer. */
static void give_up_after(int milliseconds)
{
	const struct itimerval timer = { .it_value.tv_usec = milliseconds * 1000 };
	struct sigaction action = { .sa_handler = give_up };
	sigset_t mask; /* The parent process may have blocked SIGALRM. */

	sigemptyset(&mask);
	sigaddset(&mask, SIGALRM);
	sigaction(SIGALRM, &action, NULL);
	sigprocmask(SIG_UNBLOCK, &mask, NULL);
	setitimer(ITIMER_REAL, &timer, NULL);
}

/*
 * Redirects standard input and standard error to /dev/null, so that messages from a credential plugin do not appear in
 * the user's command line.
 */
static void silence(struct cmd_context *context)
{
	int null = open("/dev/null", O_RDWR);

	if (null < 0)
		return;
	dup2(null, STDIN_FILENO);
	dup2(null, STDERR_FILENO);
	if (null > STDERR_FILENO)
		close(null);
	context->input_fd = STDIN_FILENO;
	context->interrupt_fd = -1;
}

/*
 * Looks up the candidates, using the options that precede the cursor. If a word cannot be parsed, that word and all
 * later words are ignored.
 */
static void look_up(struct cmd_context *context, struct completion *completion)
{
	const struct command *command = completion->command;
	struct global_options global = GLOBAL_OPTIONS_INIT;
	struct option_words parsed = OPTION_WORDS_INIT;
	void *options = xcalloc(1, (command ? command->options_size : 0) + 1);
	const struct option_set sets[] = {
		{ global_option_table, &global },
		{ command ? command->options : NULL, options },
	};
	char *nothing[] = { NULL };
	_cleanup_err_ struct err err = ERR_INIT;

	if (option_parse(sets, ARRAY_SIZE(sets), completion->before.count > 0 ? completion->before.items : nothing,
	                 &parsed, &err) < 0)
		err_release(&err);
	global.verbosity = 0;
	context->title = TITLE;
	context->command = command;
	context->global = &global;
	context->options = options;
	context->words = &parsed;
	add_candidates(context, completion);
	context->global = NULL;
	context->options = NULL;
	context->words = NULL;
	option_sets_release(sets, ARRAY_SIZE(sets));
	option_words_release(&parsed);
	free(options);
}

int complete_main(struct cmd_context *context, char *const *words)
{
	_cleanup_(completion_release) struct completion completion = COMPLETION_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	give_up_after(COMPLETE_GIVE_UP_MS);
	leave_terminal();
	silence(context);
	complete_words(context->program, words, &completion);
	if (completion.kind != COMPLETE_NOTHING)
		look_up(context, &completion);
	give_up_after(0);
	end_others();
	complete_render(&completion, &out);
	fputs(buf_text(&out), context->output);
	fflush(context->output);
	return 0;
}
