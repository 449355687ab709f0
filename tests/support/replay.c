/* See replay.h. */
#include "replay.h"

#include <assert.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include <time.h>
#include <zlib.h>

#include "util/base64.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define PORTS_MAX 32
#define BYTES_MAX 32
#define NAMESPACE "<namespace>"
#define BOUNDARY  "<boundary>"

struct replay {
	struct apiserver *api;
	cJSON *part;
	cJSON *texts; /* The text for each placeholder: the key, the certificates and the namespace. */
	char *date_header;
	struct apiserver_route routes[3];
	struct apiserver_exec execs[2];
	struct apiserver_port ports[PORTS_MAX + 2];
	struct {
		struct pki_pair certificate;
		char bytes[BYTES_MAX];
	} port_data[PORTS_MAX];
	struct strv mismatches;
	const cJSON *_Atomic withheld; /* The recorded answer that replay_withhold has selected, or NULL. */
	enum replay_fault fault;
	atomic_bool has_withheld;
	cJSON *faults; /* The answers that replace it. */
};

/* A recording has no private keys, so all of its certificates are signed again for one new key. */
static cJSON *make_pems(const cJSON *certificates)
{
	struct pki_pair pair = pki_issue(NULL, &(struct pki_request){ .common_name = "replay" });
	cJSON *pems = json_object("<key>", json_string(pair.key), NULL);

	JSON_FOR_EACH (certificate, certificates) {
		_cleanup_free_ char *pem = pki_replace_key(certificate->valuestring, pair.key);

		json_set(pems, certificate->string, json_string(pem));
	}
	pki_pair_release(&pair);
	return pems;
}

static void replace_all(char **text, const char *placeholder, const char *value)
{
	for (const char *at; (at = strstr(*text, placeholder));)
		replace_string(text, xasprintf("%.*s%s%s", (int)(at - *text), *text, value, at + strlen(placeholder)));
}

/* Replaces the placeholders in all strings, and encodes the values of Secrets. */
static void expand(cJSON *json, const cJSON *texts)
{
	static const char encoded[] = "base64:";

	for (cJSON *child = json->child; child; child = child->next)
		expand(child, texts);
	if (json->string)
		replace_all(&json->string, NAMESPACE, json_string_at(texts, NAMESPACE));
	if (!cJSON_IsString(json))
		return;
	JSON_FOR_EACH (text, texts)
		replace_all(&json->valuestring, text->string, text->valuestring);
	if (str_starts_with(json->valuestring, encoded)) {
		const char *plain = json->valuestring + strlen(encoded);

		replace_string(&json->valuestring, base64_encode(plain, strlen(plain)));
	}
}

/* The measured values of one request. tests/e2e/support/states/normalize.py describes them. */
struct measured {
	int64_t date;
	struct strv values;
	size_t used;
};

static const char *next_value(struct measured *measured)
{
	assert(measured->used < measured->values.count);
	return measured->values.items[measured->used++];
}

static void fill_text(char **text, struct measured *measured)
{
	_cleanup_buf_ struct buf filled = BUF_TEXT;

	for (const char *at = *text; *at; at++) {
		const bool is_in_url = str_starts_with(at, "<url time>");

		if (is_in_url || str_starts_with(at, "<time>")) {
			_cleanup_free_ char *time =
			    clock_format_rfc3339(measured->date - strtoll(next_value(measured), NULL, 10));

			if (is_in_url)
				replace_all(&time, ":", "%3A");
			buf_addn(&filled, time, strcspn(time, "Z"));
			at += strcspn(at, ">");
		} else if (str_starts_with(at, "<n>")) {
			buf_adds(&filled, next_value(measured));
			at += strcspn(at, ">");
		} else {
			buf_addc(&filled, *at);
		}
	}
	replace_string(text, xstrdup(buf_text(&filled)));
}

static void fill_json(cJSON *json, struct measured *measured)
{
	for (cJSON *child = json->child; child; child = child->next)
		fill_json(child, measured);
	if (!cJSON_IsString(json))
		return;
	if (str_equal(json->valuestring, "<int>")) {
		replace_string(&json->valuestring, xstrdup(next_value(measured)));
		json->type = cJSON_Raw;
	} else {
		fill_text(&json->valuestring, measured);
	}
}

static void join_log(cJSON *answer, const char *order)
{
	_cleanup_(strv_release) struct strv indexes = { 0 };
	_cleanup_buf_ struct buf text = BUF_TEXT;

	strv_split(&indexes, order, ' ');
	for (size_t i = 0; i < indexes.count; i++) {
		const cJSON *entry =
		    cJSON_GetArrayItem(json_get(answer, "log"), (int)strtol(indexes.items[i], NULL, 10));

		assert(entry);
		buf_adds(&text, entry->valuestring);
	}
	cJSON_DeleteItemFromObject(answer, "log");
	json_set(answer, "text", json_string(buf_text(&text)));
}

/* Puts the times, the counters and the order of the logs back into the answers. */
static void fill_part(cJSON *part, const cJSON *entries)
{
	struct tm utc = { 0 };
	int64_t date;

	if (!strptime(json_string_or(part, "date", ""), "%a, %d %b %Y %T GMT", &utc))
		abort();
	date = timegm(&utc);
	JSON_FOR_EACH (entry, entries) {
		cJSON *answer = json_member(json_member(part, "answers"), entry->string);
		struct measured measured = { .date = date };

		assert(answer);
		if (json_get(entry, "order"))
			join_log(answer, json_string_at(entry, "order"));
		if (json_get(entry, "values"))
			strv_split(&measured.values, json_string_at(entry, "values"), ' ');
		fill_text(&answer->string, &measured);
		fill_json(answer, &measured);
		assert(measured.used == measured.values.count);
		strv_release(&measured.values);
	}
}

static void add_mismatch(struct replay *replay, const char *reason, const char *name)
{
	_cleanup_free_ char *line = xasprintf("%s: %s", reason, name);

	strv_add_once(&replay->mismatches, line);
}

static const cJSON *find_answer(struct replay *replay, const char *name)
{
	const cJSON *answer = cJSON_GetObjectItemCaseSensitive(json_get(replay->part, "answers"), name);

	if (!answer)
		add_mismatch(replay, "no response was recorded", name);
	if (json_get(answer, "stall_ms"))
		poll(NULL, 0, (int)json_int_at(answer, "stall_ms", 0));
	if (!answer || answer != replay->withheld)
		return answer;
	replay->has_withheld = true;
	return json_get(replay->faults, replay->fault == REPLAY_DELAYS ? "delay" : "failure");
}

/* Copies the text, which may be NULL, into an answer's buffer. */
static const char *keep(struct buf *scratch, const char *text)
{
	scratch->max = BUF_TEXT_MAX;
	buf_adds(scratch, text ? text : "");
	return buf_text(scratch);
}

static char *request_name(const struct apiserver_request *request, bool is_upgrade)
{
	_cleanup_free_ char *token = apiserver_request_header(request, "X-Consul-Token");
	_cleanup_buf_ struct buf name = BUF_TEXT;

	if (request->pod)
		buf_addf(&name, "%s:%u ", request->pod, request->port);
	buf_addf(&name, "%s %s", request->method, request->path);
	if (*request->query && !is_upgrade)
		buf_addf(&name, "?%s", request->query);
	if (strstr(request->headers, "PartialObjectMetadata"))
		buf_adds(&name, " (metadata)");
	if (token)
		buf_addf(&name, " with token %s", token);
	return buf_detach(&name);
}

static void answer_http(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct replay *replay = context;
	const bool is_upgrade = str_ends_with(request->path, "/exec") || str_ends_with(request->path, "/portforward");
	_cleanup_free_ char *name = request_name(request, is_upgrade), *json = NULL;
	const cJSON *recorded;

	/* An upgrade is recorded only if it was refused. */
	if (is_upgrade && !json_get(json_get(replay->part, "answers"), name)) {
		answer->status = HTTP_PASS;
		return;
	}
	/* A recording without the Lease stands for a cluster that has no journal. This 404 is a stand-in. */
	if (strstr(request->path, "/leases/") && !json_get(json_get(replay->part, "answers"), name)) {
		answer->status = 404;
		return;
	}
	recorded = find_answer(replay, name);
	answer->status = recorded ? (int)json_int_at(recorded, "status", 200) : 404;
	answer->fault = cJSON_IsNull(recorded) ? FAULT_SILENCE : FAULT_NONE;
	answer->headers = replay->date_header;
	json = json_get(recorded, "json") ? json_text(json_get(recorded, "json")) : NULL;
	answer->body = keep(&answer->scratch, json ? json : json_string_at(recorded, "text"));
}

/* The name of a request contains only the first line of a script. */
static bool has_same_script(const cJSON *recorded, const char *const *argv)
{
	_cleanup_free_ char *checksum = NULL;
	uLong crc = 0;

	for (; *argv; argv++)
		if (strchr(*argv, '\n'))
			crc = crc32(crc, (const Bytef *)*argv, (uInt)strlen(*argv));
	checksum = xasprintf("crc32:%08lx", crc);
	return str_equal(json_string_at(recorded, "script"), checksum);
}

static void answer_exec(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	const char *boundary = str_starts_with(request->command, "sh -c b=") ? request->argv[3] : NULL;
	_cleanup_buf_ struct buf name = BUF_TEXT;
	_cleanup_free_ char *output = NULL;
	const cJSON *recorded;

	buf_addf(&name, "%s exec", request->pod);
	for (const char *const *word = request->argv; *word; word++)
		buf_addf(&name, " %.*s", (int)strcspn(*word, "\n"), *word == boundary ? BOUNDARY : *word);
	recorded = find_answer(context, buf_text(&name));
	if (cJSON_IsObject(recorded) && !json_get(recorded, "status") && !has_same_script(recorded, request->argv))
		add_mismatch(context, "the script has changed since its output was recorded", buf_text(&name));
	output = xstrdup_null(json_string_at(recorded, "stdout"));
	if (output && boundary)
		replace_all(&output, BOUNDARY, boundary);
	answer->output = keep(&answer->scratch, output);
	answer->error_output = json_string_at(recorded, "stderr");
	answer->text = json_string_at(recorded, "failure");
	if (answer->text)
		answer->end = EXEC_STATUS;
	else if (cJSON_IsNull(recorded))
		answer->end = EXEC_HANG;
}

static enum port_kind refuse_port(void *context, const char *pod, uint16_t port)
{
	_cleanup_free_ char *name = xasprintf("port %s:%u", pod, port);

	(void)find_answer(context, name);
	return PORT_ERROR;
}

static void add_port(struct replay *replay, size_t index, cJSON *port)
{
	struct apiserver_port *row = &replay->ports[index];
	char *colon = strchr(port->string, ':');

	*colon = '\0';
	*row = (struct apiserver_port){ .pod = port->string, .port = (uint16_t)strtol(colon + 1, NULL, 10) };
	if (json_get(port, "error")) {
		row->kind = PORT_ERROR;
		row->text = json_string_at(port, "error");
	} else if (json_get(port, "certificate")) {
		replay->port_data[index].certificate =
		    (struct pki_pair){ .certificate = cJSON_GetStringValue(json_get(port, "certificate")),
			               .key = cJSON_GetStringValue(json_get(replay->texts, "<key>")) };
		row->kind = PORT_HTTPS;
		row->certificate = &replay->port_data[index].certificate;
	} else if (json_get(port, "bytes")) {
		JSON_FOR_EACH (byte, json_get(port, "bytes"))
			if (row->length < BYTES_MAX)
				replay->port_data[index].bytes[row->length++] = (char)byte->valueint;
		row->kind = PORT_BYTES;
		row->text = replay->port_data[index].bytes;
	}
}

struct replay *replay_start(const cJSON *recording, const char *part)
{
	struct replay *replay = xcalloc(1, sizeof(*replay));
	size_t count = 0;

	replay->part = cJSON_Duplicate(json_get(recording, part), true);
	assert(replay->part);
	replay->texts = make_pems(json_get(recording, "certificates"));
	replay->date_header = xasprintf("Date: %s\r\n", json_string_at(replay->part, "date"));
	json_set(replay->texts, NAMESPACE, json_string(json_string_at(recording, "namespace")));
	fill_part(replay->part, json_get(json_get(recording, "measured"), part));
	expand(replay->part, replay->texts);
	for (cJSON *port = json_member(replay->part, "ports")->child; port && count < PORTS_MAX; port = port->next)
		add_port(replay, count++, port);
	replay->ports[count] = (struct apiserver_port){ .pod = "*", .choose = refuse_port, .context = replay };
	replay->routes[0] = (struct apiserver_route){ .path = "*", .make = answer_http, .context = replay };
	replay->routes[1] = (struct apiserver_route){ .pod = "*", .make = answer_http, .context = replay };
	replay->execs[0] = (struct apiserver_exec){ .pod = "*", .make = answer_exec, .context = replay };
	replay->api = apiserver_start(
	    &(struct apiserver_options){ .routes = replay->routes, .execs = replay->execs, .ports = replay->ports });
	return replay;
}

char *replay_withhold(struct replay *replay, size_t index, enum replay_fault fault)
{
	static const char failure[] = STATUS_FAILURE(500, "InternalError", "the test has failed this request");

	replay->withheld = cJSON_GetArrayItem(json_get(replay->part, "answers"), (int)index);
	replay->fault = fault;
	replay->faults = json_object(
	    "delay", cJSON_CreateNull(), "failure",
	    json_object("status", json_int(500), "text", json_string(failure), "failure", json_string(failure), NULL),
	    NULL);
	assert(replay->withheld);
	return xstrdup(replay->withheld->string);
}

bool replay_has_withheld(const struct replay *replay)
{
	return replay->has_withheld;
}

struct apiserver *replay_api(struct replay *replay)
{
	return replay->api;
}

char *replay_stop(struct replay *replay)
{
	char *mismatches;

	apiserver_stop(replay->api);
	mismatches = strv_join(&replay->mismatches, "\n", "\n");
	strv_release(&replay->mismatches);
	cJSON_Delete(replay->part);
	cJSON_Delete(replay->texts);
	cJSON_Delete(replay->faults);
	free(replay->date_header);
	free(replay);
	return mismatches;
}
