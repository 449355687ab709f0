/*
 * This file reads the data that only a process inside the container can see: disk, memory and CPU usage, connections,
 * and certificate files.
 */
#include "consul/observe/diagnostics/diagnostics.h"

#include <stdlib.h>
#include <string.h>

#include "consul/agent/pod_command.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/errors/exec_error.h"
#include "consul/model/ports.h"
#include "consul/observe/tls/certificates.h"
#include "consul/observe/diagnostics/connections.h"
#include "util/mem.h"

#define FILE_MARK "\n=file\n"
/* cgroup v1 uses a number near 2^63 to mean "no limit". */
#define NO_LIMIT ((uint64_t)1 << 60)

/*
 * This script reports a container's resource usage and certificates. $1 is the data directory. The remaining arguments
 * are files or directories with certificates. The script prints only the certificates in them, because a file may also
 * contain a private key.
 *
 * Memory usage excludes the file cache, because the kernel can free that cache. The script reads anon and shmem with
 * cgroup v2, and total_rss and total_shmem with v1.
 *
 * If the container's CPU has ever been throttled, the script reads the CPU counters again after one second. If they
 * show that it is being throttled now, the script measures for one more second.
 *
 * For each local port, the script prints the remote address with the most established connections. Apart from df,
 * sleep, cat and awk, the script uses only shell builtins.
 */
static const char script[] =
    "df -Pk \"$1\" | { read -r l; read -r l s u a l; printf 'used %s\\navailable %s\\n' \"$u\" \"$a\"; }\n"
    "[ ! -d \"$1/raft/wal\" ] || [ -e \"$1/raft/raft.db\" ] || echo wal; shift\n"
    "g=/sys/fs/cgroup; m=memory.max; [ -r $g/$m ] || { g=$g/memory; m=memory.limit_in_bytes; }\n"
    "if read -r l <$g/$m; then echo \"limit $l\"; while read -r k v; do\n"
    "case $k in anon|shmem|total_rss|total_shmem) echo \"$k $v\" ;; esac; done <$g/memory.stat; fi 2>/dev/null\n"
    "g=/sys/fs/cgroup/cpu/cpu.stat; [ -r $g ] || g=/sys/fs/cgroup/cpu.stat\n"
    "cpu() { n=0 t=0; while read -r k v; do case $k in nr_periods) n=$v ;; nr_throttled) t=$v ;; esac; done <$g; }\n"
    "if cpu && [ \"$t\" -gt 0 ]; then a=$n b=$t; sleep 1; cpu; [ $((t - b)) -lt 5 ] || { sleep 1; cpu; }\n"
    "printf 'periods %s\\nthrottled %s\\n' $((n - a)) $((t - b)); fi 2>/dev/null\n"
    "{ cat /proc/net/tcp /proc/net/tcp6 | awk '$4 == \"01\" { split($2, l, \":\"); split($3, r, \":\"); p = l[2]\n"
    "c = ++n[p r[1]]; if (c > 1 && c > most[p]) { most[p] = c; from[p] = r[1] } }\n"
    "END { for (p in from) print \"connections-\" p, most[p], from[p] }'; } 2>/dev/null\n"
    "for p; do printf '\\n=file\\n'; for f in \"$p\" \"${p:-/nowhere}\"/*; do [ -f \"$f\" ] || continue\n"
    "c=; while read -r l || [ -n \"$l\" ]; do case $l in -----BEGIN\\ CERT*) c=1 ;; esac\n"
    "[ -z \"$c\" ] || printf '%s\\n' \"$l\"; case $l in -----END*) c= ;; esac; done <\"$f\"; done; done\n";

/*
 * Reads the number from the line "KEY NUMBER". Returns false if there is no such line, or if the number is invalid or
 * means "no limit".
 */
static bool number_of(const struct strv *lines, const char *key, uint64_t *ret_number)
{
	size_t length = strlen(key);

	for (size_t i = 0; i < lines->count; i++)
		if (str_starts_with(lines->items[i], key) && lines->items[i][length] == ' ')
			return str_to_uint64(lines->items[i] + length + 1, ret_number) == 0 && *ret_number < NO_LIMIT;
	return false;
}

void diagnostics_take_usage(const char *text, struct server_diagnostics *diagnostics)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	uint64_t used, available, limit, shared;
	struct throttling cpu;

	strv_split(&lines, text, '\n');
	if (number_of(&lines, "used", &used) && number_of(&lines, "available", &available) &&
	    used + available < NO_LIMIT / 1024)
		diagnostics->volume = (struct usage){ .used = used * 1024, .size = (used + available) * 1024 };
	diagnostics->has_wal = strv_contains(&lines, "wal");
	if (number_of(&lines, "periods", &cpu.periods) && number_of(&lines, "throttled", &cpu.throttled))
		diagnostics->cpu = cpu;
	if (!number_of(&lines, "anon", &used) && !number_of(&lines, "total_rss", &used))
		return;
	if (!number_of(&lines, "limit", &limit))
		limit = 0;
	if (number_of(&lines, "total_shmem", &shared) || number_of(&lines, "shmem", &shared))
		used += shared;
	diagnostics->memory = (struct usage){ .used = used, .size = limit };
}

void diagnostics_take_connections(const char *text, int64_t port, struct server_diagnostics *diagnostics)
{
	_cleanup_free_ char *key = xasprintf("\nconnections-%04X ", (unsigned int)port);
	const char *line = strstr(text, key);
	char *rest = NULL;
	const int64_t count = line ? strtoll(line + strlen(key), &rest, 10) : 0;
	_cleanup_free_ char *address =
	    count > 0 && count < INT32_MAX && *rest == ' ' ? connections_address(rest + 1) : NULL;

	/* Consul counts a client's connections to the HTTP and HTTPS ports together. */
	if (address && str_equal(address, diagnostics->busiest_client)) {
		diagnostics->its_connections += count;
	} else if (address && count > diagnostics->its_connections) {
		diagnostics->its_connections = count;
		replace_string(&diagnostics->busiest_client, TAKE(address));
	}
}

/* Lists the certificate files to read from one server. */
struct wanted_files {
	struct tls_pair pairs[TLS_PORTS];
	size_t count;
};

static struct pod_command make_command(const struct server *server, const struct wanted_files *files)
{
	struct pod_command command = pod_script(server, script, NULL);

	strv_take(&command.words, data_volume_path(server));
	for (size_t i = 0; i < files->count; i++) {
		strv_add(&command.words, files->pairs[i].leaf ? files->pairs[i].leaf : "");
		strv_add(&command.words, files->pairs[i].authorities ? files->pairs[i].authorities : "");
	}
	return command;
}

static void split_output(const char *text, struct strv *ret_parts)
{
	for (const char *mark; (mark = strstr(text, FILE_MARK)); text = mark + strlen(FILE_MARK))
		strv_take(ret_parts, xstrndup(text, (size_t)(mark - text)));
	strv_add(ret_parts, text);
}

/* Adds the pair's certificates to certs. Returns false if one of the files could not be read. */
static bool take_pair(const struct server *server, const struct tls_pair *pair, const char *leaf_text,
                      const char *authorities_text, struct certificates *certs)
{
	_cleanup_free_ char *leaf = pair->leaf ? xasprintf("%s in %s", pair->leaf, server->name) : NULL;
	_cleanup_free_ char *authorities =
	    pair->authorities ? xasprintf("%s in %s", pair->authorities, server->name) : NULL;

	certificates_add(certs, pair->uses, leaf && *leaf_text ? leaf_text : NULL, leaf,
	                 authorities && *authorities_text ? authorities_text : NULL, authorities);
	return (!leaf || *leaf_text) && (!authorities || *authorities_text);
}

/* Stores the script's results for one server. Returns true if all requested files were read. */
static bool take(struct server *server, const struct wanted_files *files, struct pod_command *command,
                 struct certificates *certs)
{
	struct server_diagnostics *diagnostics = &server->diagnostics;
	_cleanup_strv_ struct strv parts = STRV_INIT;
	const int64_t http_port = server->agent.http_port > 0 ? server->agent.http_port : PORT_HTTP;
	bool has_all;

	if (exec_error_is_no_shell(&command->err))
		err_set(&diagnostics->usage_err, ERR_FAILED, "the container has no shell");
	else
		err_move(&diagnostics->usage_err, &command->err);
	if (err_is_set(&diagnostics->usage_err))
		return false;
	split_output(buf_text(&command->output), &parts);
	diagnostics_take_usage(parts.items[0], diagnostics);
	if (http_port != server->view.self.https_port)
		diagnostics_take_connections(parts.items[0], http_port, diagnostics);
	diagnostics_take_connections(parts.items[0], server->view.self.https_port, diagnostics);
	if (diagnostics->volume.size == 0)
		err_set(&diagnostics->usage_err, ERR_FAILED, "df did not report the size of the data directory");
	has_all = files->count > 0 && parts.count == 1 + 2 * files->count;
	for (size_t i = 0; parts.count == 1 + 2 * files->count && i < files->count; i++)
		has_all &= take_pair(server, &files->pairs[i], parts.items[1 + 2 * i], parts.items[2 + 2 * i], certs);
	return has_all;
}

int diagnostics_read_usage(struct kube_client *client, const struct access *access, struct cluster_state *state,
                           int64_t deadline_ms, struct err *err)
{
	struct wanted_files files[DIAGNOSTICS_SERVERS_MAX] = { 0 };
	struct pod_command commands[DIAGNOSTICS_SERVERS_MAX] = { 0 };
	struct certificates *certs = &state->diagnostics.certs;
	_cleanup_err_ struct err missing = ERR_INIT;
	bool has_files = false;
	int status;

	err_move(&missing, &certs->err);
	for (size_t i = 0; i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++) {
		struct server *server = &state->servers[i];

		if (!diagnostics_can_read(server) || server->view.self_err.kind == ERR_TIMEOUT)
			continue;
		if (server->view.self_err.kind == ERR_UNAUTHORIZED) {
			err_copy(&server->diagnostics.usage_err, &server->view.self_err);
			continue;
		}
		if (access->via == VIA_TUNNEL) {
			err_set(&server->diagnostics.usage_err, ERR_FAILED,
			        "this requires exec, which --via tunnel disables");
			continue;
		}
		if (err_is_set(&missing) || certs->count == 0 || server->other)
			files[i].count = tls_files_of(server, files[i].pairs);
		commands[i] = make_command(server, &files[i]);
	}
	status = pod_run_all(client, commands, ARRAY_SIZE(commands), deadline_ms, err);
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		if (status == 0 && commands[i].server)
			has_files |= take(&state->servers[i], &files[i], &commands[i], certs);
		pod_command_release(&commands[i]);
	}
	if (!has_files && !err_is_set(&certs->err))
		err_move(&certs->err, &missing);
	return status;
}
