/*
 * See live.h: commands in pods. Only the script that queries an agent is really run. The other scripts are recognized,
 * because they would touch the files and processes of this machine.
 */
#include "live.h"

#include <stdlib.h>
#include <string.h>

#include "script.h"
#include "util/base64.h"
#include "util/json.h"

struct command {
	struct live *live;
	const struct exec_request *request;
	size_t server; /* The index of the pod's server, if it has one. */
	struct exec_answer *answer;
	struct buf *out;
};

static const char *last_argument(const struct command *command)
{
	const char *const *word = command->request->argv;

	while (word[1])
		word++;
	return *word;
}

static void query_agent(const struct command *command)
{
	_cleanup_json_ cJSON *members = live_members(command->live, command->server);
	_cleanup_buf_ struct buf errors = BUF_TEXT;

	/* The scripted CLI lists only servers, so it would hide the client agents. */
	if (json_find(members, "Tags.role", "node")) {
		command->answer->exit_code = 1;
		return;
	}
	/* The token is not checked. The option only makes the server report that it has ACLs. */
	command->live->options.acl_token = live_has_acls(command->live, command->server) ? "any-token" : NULL;
	command->live->options.acl_allows = true;
	command->live->servers[command->server].has_curl = true;
	command->answer->exit_code = cluster_shell(&command->live->state, command->server, command->live->directory,
	                                           command->request->argv, "any-token\n", command->out, &errors);
	command->live->options.acl_token = NULL;
}

static void run_cli(const struct command *command)
{
	struct cluster_state *state = &command->live->state;
	const char *line = strstr(command->request->command, " none consul ");
	_cleanup_buf_ struct buf errors = BUF_TEXT;
	int *exit_code = &command->answer->exit_code;

	line = line ? line + strlen(" none ") : command->request->command;
	if (!cluster_cli_order(state, command->server, line, command->out, &errors, exit_code))
		*exit_code = cluster_cli(state, command->server, line, NULL, command->out, &errors);
	if (*exit_code != 0)
		command->answer->error_output = "the scripted consul command failed\n";
}

static void save_snapshot(const struct command *command)
{
	live_save_snapshot(command->live, NULL, 0, command->out);
	command->answer->output_length = command->out->len;
}

static void read_registrations(const struct command *command)
{
	buf_adds(command->out, json_get(command->live->runtime, "services") ? "services/5e {}\nend\n" : "end\n");
}

static void write_registrations(const struct command *command)
{
	_cleanup_free_ char *event = xasprintf("wrote the registrations of %s", command->request->pod);

	strv_add_once(&command->live->events, event); /* The script skips the files that exist. */
}

static void print_ca(const struct command *command)
{
	_cleanup_free_ char *pem = live_secret(command->live, "consul-tls", "ca.crt");

	buf_adds(command->out, pem ? pem : "");
}

static void inspect_data(const struct command *command)
{
	buf_adds(command->out, "node-id ");
	cluster_node_id(&command->live->state, command->server, command->out);
	buf_addf(command->out, "\nraft %s\nkib 68\nwritable yes\npeers no\nend\n",
	         command->live->servers[command->server].lag ? "no" : "yes");
}

/* The container restarts at once. With a peers.json, the server then leads, and the others join it. */
static void crash(const struct command *command)
{
	struct live *live = command->live;
	_cleanup_free_ char *path = xasprintf(LIVE_CORE "pods/%s", command->request->pod);
	cJSON *status =
	    json_member(json_member(json_member(live->objects, path), "status"), "containerStatuses")->child;
	const bool recovers = strstr(command->request->command, "\"non_voter\"");

	strv_addf(&live->events, "%s %s", recovers ? "recovered from" : "crashed", command->request->pod);
	json_set(status, "restartCount", json_int(json_int_at(status, "restartCount", 0) + 1));
	live_stop_server(live, command->server);
	live_start_server(live, command->server);
	for (size_t i = 0; recovers && i < LIVE_SERVERS; i++)
		if (live_server_pod(live, i))
			live_start_server(live, i);
	buf_adds(command->out, "signal\n");
	command->answer->end = EXEC_DROP;
}

static void list_copies(const struct command *command)
{
	JSON_FOR_EACH (copy, json_get(command->live->runtime, "copies"))
		buf_addf(command->out, "%s %s\n", json_string_at(copy, "bytes"), copy->string);
}

/*
 * The last argument is "store_claim_copy NAME BYTES". The command runs before its input is complete, so it stores the
 * snapshot that was sent last.
 */
static void store_copy(const struct command *command)
{
	_cleanup_strv_ struct strv words = STRV_INIT;

	strv_split(&words, last_argument(command), ' ');
	json_set(json_member(command->live->runtime, "copies"), words.items[1],
	         json_object("bytes", json_string(words.items[2]), "archive", json_string(command->live->sent), NULL));
	strv_add(&command->live->events, "stored a copy");
}

static const char *last_word(const struct command *command)
{
	return strrchr(command->request->command, ' ') + 1;
}

static void read_copy(const struct command *command)
{
	const cJSON *copy = json_get(json_get(command->live->runtime, "copies"), last_word(command));
	_cleanup_err_ struct err err = ERR_INIT;

	if (!copy || base64_decode(json_string_at(copy, "archive"), command->out, &err) < 0)
		command->answer->exit_code = 1;
	command->answer->output_length = command->out->len;
}

static void remove_copy(const struct command *command)
{
	json_set(json_member(command->live->runtime, "copies"), last_word(command), NULL);
	strv_add(&command->live->events, "removed a copy");
}

static void reset_bootstrap(const struct command *command)
{
	json_set(command->live->runtime, "reset", json_bool(true));
}

static const struct {
	const char *pattern;
	void (*run)(const struct command *command); /* NULL if the command only prints `output`. */
	const char *output;
} commands[] = {
	{ "sh -c *\nask members *", query_agent, NULL },
	{ "consul *", run_cli, NULL },
	{ "sh -c *exec \"$@\"* none consul *", run_cli, NULL },
	{ "cat -- */ca.crt", print_ca, NULL },
	{ "sh -c cd *printf 'node-id*", inspect_data, NULL },
	{ "sh -c *consulagent*", crash, NULL },
	{ "sh -c *consul validate*", NULL, "Configuration is valid!\n" },
	{ "sh -c */sys/fs/cgroup*", NULL, "used 10240\navailable 1013760\n" },
	{ "sh -c *consul snapshot save*", save_snapshot, NULL },
	{ "sh -c *registration.tmp*", write_registrations, NULL },
	{ "sh -c *services/configs*", read_registrations, NULL },
	{ "sh -c *kill -HUP*", NULL, "" },
	{ "sh -c has_token*", NULL, "" },
	{ "*acl-bootstrap-reset*", reset_bootstrap, NULL },
	{ "* sh eval list_claim", list_copies, NULL },
	{ "* sh eval store_claim_copy *", store_copy, NULL },
	{ "* read_claim *", read_copy, NULL },
	{ "* sh eval remove_claim_copy *", remove_copy, NULL },
	{ "* sh eval try_servers", NULL, "" },
	{ "* sh eval start_server", NULL, "" },
};

void live_run_command(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	struct live *live = context;
	const struct command command = { live, request, (size_t)cluster_find(&live->state, request->pod), answer,
		                         &answer->scratch };

	answer->scratch.max = BUF_TEXT_MAX;
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		if (!match_pattern(commands[i].pattern, request->command))
			continue;
		if (commands[i].run)
			commands[i].run(&command);
		answer->output = commands[i].run ? buf_text(&answer->scratch) : commands[i].output;
		return;
	}
	strv_addf(&live->unscripted, "exec %.300s", request->command);
	answer->exit_code = 127;
}
