/* Downloads a snapshot through a tunnel or through exec, and writes it to a file or a sink. */
#include "tasks/backup/snapshot/save.h"

#include <inttypes.h>
#include <string.h>

#include "consul/agent/cli.h"
#include "consul/agent/http.h"
#include "consul/agent/pod_command.h"
#include "consul/model/errors/exec_error.h"
#include "consul/model/errors/permission_error.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/private_file.h"
#include "util/str.h"

/* If Raft cannot take a snapshot yet, the request is repeated every AGAIN_MS, for up to GRACE_MS. */
#define GRACE_MS    ((int64_t)60 * 1000)
#define AGAIN_MS    ((int64_t)500)
#define PATH        "/v1/snapshot"
#define PATH_STALE  PATH "?stale" /* Returns this server's own data, even without a leader. */
#define SHOWN_BYTES 200           /* The maximum length of Consul's response in an error message. */

/* The script exits with this code (EX_CANTCREAT) if it cannot create a temporary directory. */
#define EXIT_NO_DIRECTORY 73
#define EXIT_NOT_FOUND    127

/*
 * The consul CLI cannot write a snapshot to standard output, so this script uses a temporary file. The script opens and
 * unlinks the file before reading it, so that nothing is left in the container even if the transfer is interrupted.
 */
static const char script[] =
    POD_SCRIPT_TO_ITS_END("if [ \"$1\" = token ]; then\n"
                          "IFS= read -r CONSUL_HTTP_TOKEN || exit\n"
                          "export CONSUL_HTTP_TOKEN; unset CONSUL_HTTP_TOKEN_FILE; shift\n"
                          "fi\n"
                          "stale=; if [ \"$1\" = stale ]; then stale=-stale; shift; fi\n"
                          "for e; do export \"$e\"; done\n"
                          "umask 077\n"
                          "d=$(mktemp -d \"${TMPDIR:-/tmp}/kubectl-consul.XXXXXX\") || exit 73\n"
                          "trap 'rm -rf \"$d\"' EXIT\n"
                          "trap 'exit 129' HUP; trap 'exit 130' INT; trap 'exit 143' TERM\n"
                          "consul snapshot save $stale \"$d/snapshot\" >&2 || exit\n"
                          "exec 3<\"$d/snapshot\" || exit\n"
                          "rm -rf \"$d\"\n"
                          "cat <&3\n");

struct save_run {
	struct kube_client *client;
	const struct server *server;
	const struct access *access;
	int64_t deadline_ms;
	const struct snapshot_target *target;
	struct private_file *file; /* The open file for target->path. */
	struct snapshot_check *check;
	uint64_t bytes;       /* The number of bytes received in the current attempt. */
	int64_t began_ms;     /* The start time of the current attempt. */
	bool has_failed_here; /* Writing or verifying failed, so switching between tunnel and exec would not help. */
	bool has_poured;      /* A sink or visitor has received data, so the transfer cannot be restarted. */
};

/* Implements a kube_sink that writes each chunk to the target and verifies it. */
static int take(void *context, const void *data, size_t length, struct err *err)
{
	struct save_run *run = context;
	const struct snapshot_target *target = run->target;
	int status = 0;

	if (target->path)
		status = private_file_write(run->file, data, length, err);
	else if (target->sink)
		status = target->sink(target->sink_context, data, length, err);
	run->has_poured |= target->sink || target->visitor.visit || target->visitor.measure;
	run->bytes += length;
	if (target->on_bytes)
		target->on_bytes(target->on_bytes_context, run->bytes);
	if (status == 0) {
		status = snapshot_check_feed(run->check, data, length, err);
		if (status < 0)
			err_wrap(err, "the snapshot of pod %s is incomplete", run->server->name);
	}
	run->has_failed_here = run->has_failed_here || status < 0;
	return status;
}

static int begin(struct save_run *run, struct err *err)
{
	snapshot_check_free(run->check);
	if (run->target->services)
		snapshot_services_release(run->target->services);
	if (run->target->credentials)
		snapshot_credentials_release(run->target->credentials);
	run->check = snapshot_check_new((struct snapshot_check_options){ .visitor = run->target->visitor,
	                                                                 .services = run->target->services,
	                                                                 .credentials = run->target->credentials });
	run->bytes = 0;
	run->began_ms = clock_monotonic_ms();
	return run->target->path ? private_file_restart(run->file, err) : 0;
}

static int fail_as_denied(const struct server *server, const char *words, struct err *err)
{
	err_set(err, ERR_FORBIDDEN,
	        "pod %s: Consul refused to take a snapshot (%s): a token with acl = \"write\" is required",
	        server->name, words);
	err->cause = ERR_CAUSE_ACL;
	return err_hint(err, "pass such a token with --token-file FILE or CONSUL_HTTP_TOKEN");
}

/*
 * Returns true if the server is known not to be the leader. A snapshot is taken from such a server only if no leader
 * responds. The request must then be a stale read, because the server might otherwise forward it to the dead leader.
 */
static bool needs_stale_read(const struct server *server)
{
	return server->view.self_known && server->view.self.role != RAFT_LEADER;
}

/* ----------------------------------------------------------------------------------------- tunnel */

static int take_status(const struct server *server, const struct agent_call *call, struct err *err)
{
	_cleanup_free_ char *text = xstrndup(buf_text(&call->answer), strcspn(buf_text(&call->answer), "\r\n"));
	_cleanup_free_ char *shown = str_visible(text, SHOWN_BYTES);

	if (call->http_status == 200)
		return 0;
	if (call->http_status == 403)
		return fail_as_denied(server, *shown ? shown : "403", err);
	return err_set(err, ERR_UNAVAILABLE, "pod %s: Consul responded to %s with HTTP %ld: %s", server->name, PATH,
	               call->http_status, shown);
}

/* Downloads the snapshot through a tunnel. *ret_status is the HTTP status, or 0 if Consul did not respond. */
static int save_by_tunnel(struct save_run *run, long *ret_status, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_GET, .path = needs_stale_read(run->server) ? PATH_STALE : PATH, .sink = take,
	               .sink_context = run, .idle_ms = run->target->idle_ms);
	int status = agent_call(run->client, run->server, run->access, &call, run->deadline_ms, err);

	*ret_status = call.http_status;
	return status < 0 ? -1 : take_status(run->server, &call, err);
}

/* ------------------------------------------------------------------------------------------- exec */

static int take_exit(const struct server *server, const struct pod_command *command, struct err *err)
{
	const char *text = buf_text(&command->error_output), *words = command->last_error;

	if (command->exit_code == 0)
		return 0;
	if (command->exit_code == EXIT_NO_DIRECTORY) {
		err_set(err, ERR_FAILED, "pod %s: cannot create a temporary directory in the container: %s",
		        server->name, words);
		return err_hint(err, "make /tmp writable in the container, for example with an emptyDir volume, or use "
		                     "a tunnel: --via tunnel");
	}
	if (strcasestr(text, "no space left on device")) {
		err_set(err, ERR_FAILED, "pod %s: no space is left in the container's temporary directory: %s",
		        server->name, words);
		return err_hint(err, "free some space in that directory, or use a tunnel: --via tunnel");
	}
	if (command->exit_code == EXIT_NOT_FOUND && strstr(text, "Usage: consul"))
		return err_set(err, ERR_UNAVAILABLE,
		               "pod %s: this Consul version does not support snapshots (0.7.1 or later is required)",
		               server->name);
	if (command->exit_code == EXIT_NOT_FOUND)
		return err_set(err, ERR_FAILED, "pod %s: the container has no consul command: %s", server->name, words);
	if (permission_error_is_in_output(words))
		return fail_as_denied(server, words, err);
	return err_set(err, ERR_UNAVAILABLE, "pod %s: consul snapshot save failed with exit code %d: %s", server->name,
	               command->exit_code, words);
}

static int explain_exec(const struct save_run *run, struct err *err)
{
	if (run->has_failed_here || !exec_error_is_no_shell(err))
		return -1;
	err_release(err);
	err_set(err, ERR_FAILED, "pod %s: cannot save a snapshot through exec: the container has no shell",
	        run->server->name);
	return err_hint(err, "pass --via tunnel, which requires permission to create pods/portforward");
}

/* Runs a command whose output is the snapshot. */
static int run_command(struct save_run *run, struct pod_command *command, struct err *err)
{
	command->sink = take;
	command->sink_context = run;
	command->idle_ms = run->target->idle_ms;
	return cli_perform(run->client, command, KUBE_GET, PATH, run->deadline_ms, err);
}

/*
 * Downloads the snapshot through exec. The script's first argument is the word "token" if an ACL token is sent on
 * standard input. The word "stale" follows if a stale read is needed. The remaining arguments are the environment
 * variables that the consul CLI needs and that the container does not set.
 */
static int save_by_exec(struct save_run *run, struct err *err)
{
	const struct server *server = run->server;
	const char *token = access_token(run->access);
	_cleanup_pod_command_ struct pod_command command = pod_script(server, script, NULL);

	if (token) {
		strv_add(&command.words, "token");
		buf_addf(&command.input, "%s\n", token);
	}
	if (needs_stale_read(server))
		strv_add(&command.words, "stale");
	agent_cli_environment(&server->agent, server->pod.ip, &command.words);
	return run_command(run, &command, err) < 0 ? explain_exec(run, err) : take_exit(server, &command, err);
}

/* ------------------------------------------------------------------------------------------- both */

/*
 * Returns true if it is worth trying exec after the download through the tunnel has failed. Exec can help if no tunnel
 * could be opened, or if the response did not come from Consul. It can also help if no token was sent and the HTTP
 * status is 400 to 403, because the container might have its own token. Exec does not help after a timeout, or after
 * any other error response.
 */
static bool exec_may_do_better(const struct save_run *run, const struct err *err, long http_status)
{
	if (run->has_failed_here || run->has_poured || err->kind == ERR_TIMEOUT || err->kind == ERR_NOT_FOUND ||
	    err->kind == ERR_INTERRUPTED)
		return false;
	return http_status < (access_token(run->access) ? 400 : 404);
}

/*
 * Downloads the snapshot using the selected transport. With --via auto, the tunnel is skipped if the server's state was
 * read through exec, because that means that no tunnel to the server works.
 */
static int fetch(struct save_run *run, struct err *err)
{
	enum agent_via via = access_via(run->access);
	_cleanup_err_ struct err tunnel_err = ERR_INIT;
	long http_status = 0;

	if (begin(run, err) < 0)
		return -1;
	if (via == VIA_EXEC || (via == VIA_NONE && run->server->view.via == VIA_EXEC))
		return save_by_exec(run, err);
	if (save_by_tunnel(run, &http_status, &tunnel_err) == 0)
		return 0;
	if (via != VIA_NONE || !exec_may_do_better(run, &tunnel_err, http_status))
		return err_move(err, &tunnel_err);
	if (begin(run, err) < 0)
		return -1;
	if (save_by_exec(run, err) == 0)
		return 0;
	/* If Consul denied permission through both transports, report the denial only once. */
	if (run->has_failed_here || err->kind == ERR_INTERRUPTED || (http_status == 403 && err->kind == ERR_FORBIDDEN))
		return -1;
	return agent_errors_join_after_tunnel(err, &tunnel_err);
}

/*
 * Returns "30s" or "15m" if elapsed_ms is close to that duration, and NULL otherwise. These are the defaults of
 * http_config.write_timeout in different Consul versions.
 */
static const char *write_timeout(int64_t elapsed_ms)
{
	static const struct {
		int64_t limit_s;
		const char *text;
	} defaults[] = { { 30, "30s" }, { 900, "15m" } };

	for (size_t i = 0; i < ARRAY_SIZE(defaults); i++)
		if (elapsed_ms >= defaults[i].limit_s * 1000 - 500 && elapsed_ms <= defaults[i].limit_s * 1000 + 5000)
			return defaults[i].text;
	return NULL;
}

void snapshot_explain_end(uint64_t bytes, int64_t elapsed_ms, struct err *err)
{
	const char *limit = write_timeout(elapsed_ms);
	bool was_cut =
	    err->kind != ERR_INTERRUPTED && err->kind != ERR_CONFIG && (bytes > 0 || strstr(err->message, "EOF"));

	if (err->kind == ERR_TIMEOUT && bytes > 0)
		err_hint(err, "received %" PRIu64 " bytes: allow more time with --timeout", bytes);
	else if (limit && was_cut)
		err_hint(err,
		         "the transfer ended after %s, the default limit of Consul's HTTP server: raise "
		         "http_config.write_timeout on the servers (kubectl consul deploy --set-config)",
		         limit);
}

static int finish(struct save_run *run, struct snapshot_info *ret_info, struct err *err)
{
	struct snapshot_info info;

	if (snapshot_check_finish(run->check, &info, err) < 0)
		return err_wrap(err, "the snapshot of pod %s is incomplete", run->server->name);
	if (run->target->path && private_file_commit(run->file, err) < 0)
		return -1;
	*ret_info = info;
	return 0;
}

static int save_once(struct kube_client *client, const struct server *server, const struct access *access,
                     const struct snapshot_target *target, int64_t deadline_ms, struct snapshot_info *ret_info,
                     struct err *err)
{
	_cleanup_(private_file_release) struct private_file file = PRIVATE_FILE_INIT;
	struct save_run run = { .client = client,
		                .server = server,
		                .access = access,
		                .deadline_ms = deadline_ms,
		                .target = target,
		                .file = &file };
	int64_t ended_ms;
	int status;

	if (!server->has_pod || !server->container)
		return err_set(err, ERR_NOT_FOUND, "pod %s: there is no Consul container to take a snapshot from",
		               server->name);
	file.replaces = target->replaces_file;
	status = target->path ? private_file_open(&file, target->path, err) : 0;
	if (status == 0)
		status = fetch(&run, err);
	ended_ms = clock_monotonic_ms();
	if (status == 0)
		status = finish(&run, ret_info, err);
	if (status < 0)
		snapshot_explain_end(run.bytes, ended_ms - run.began_ms, err);
	snapshot_check_free(run.check);
	return status;
}

/*
 * Returns true if Raft cannot take a snapshot yet. After a change of the Raft peers, Raft must first apply another log
 * entry. That happens within seconds, because agents regularly report their network coordinates. See takeSnapshot in
 * hashicorp/raft.
 */
static bool is_too_early(const struct err *err)
{
	return err->message && strstr(err->message, "cannot take snapshot now");
}

int snapshot_download(struct kube_client *client, const struct server *server, const struct access *access,
                      const struct snapshot_target *target, int64_t deadline_ms, struct snapshot_info *ret_info,
                      struct err *err)
{
	struct poller poller = poller_on_client(client, AGAIN_MS, clock_sooner(deadline_ms, GRACE_MS));

	while (poller_next(&poller, err)) {
		if (save_once(client, server, access, target, deadline_ms, ret_info, err) == 0)
			return 0;
		if (!is_too_early(err) || poller_is_last(&poller))
			break;
		err_release(err);
	}
	return -1;
}

/* ------------------------------------------------------------------------ copying a snapshot from a pod */

int snapshot_copy(struct kube_client *client, struct pod_command *command, const struct snapshot_target *target,
                  int64_t deadline_ms, struct snapshot_info *ret_info, struct err *err)
{
	_cleanup_(private_file_release) struct private_file file = PRIVATE_FILE_INIT;
	struct save_run run = {
		.client = client, .server = command->server, .deadline_ms = deadline_ms, .target = target, .file = &file
	};
	int status;

	file.replaces = target->replaces_file;
	status = target->path ? private_file_open(&file, target->path, err) : 0;
	if (status == 0)
		status = begin(&run, err);
	if (status == 0)
		status = run_command(&run, command, err);
	if (status == 0)
		status = command->exit_code == 0 ? finish(&run, ret_info, err)
		                                 : err_set(err, ERR_FAILED, "%s", command->last_error);
	snapshot_check_free(run.check);
	return status;
}
