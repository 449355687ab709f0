/*
 * A log, and after a form feed the journal's summary. Both are read as files and as the sources of a cluster. The
 * whole input is also read as an export, which can be an archive.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "consul/history/file.h"
#include "consul/history/scan.h"
#include "consul/model/journal/journal.h"
#include "util/clock.h"

#define NOW_MS INT64_C(1714561200000) /* 2024-05-01T11:00:00Z, shortly after the lines of the corpus. */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void scan_log(struct history *history, const char *name, const uint8_t *data, size_t size, size_t chunk)
{
	struct log_scan *scan = log_scan_new(history, name);

	for (size_t at = 0; at < size; at += chunk)
		log_scan_feed(scan, data + at, size - at < chunk ? size - at : chunk, NULL);
	log_scan_finish(scan, (struct span){ .to = history->is_live ? NOW_MS : 0 });
}

/* Returns the history's document as text, and releases the history. */
static char *derive(struct history *history, int64_t since_ms)
{
	_cleanup_json_ cJSON *json = NULL, *summary = NULL;
	_cleanup_free_ char *saved = NULL;

	history_derive(history, since_ms);
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count) {
		_cleanup_free_ char *text = incident_text(incident, 1);

		if (str_has_control(text))
			abort();
		if (incident->to < incident->from)
			abort();
	}
	json = history_json(history);
	summary = history_summary(history);
	saved = json_text(summary);
	if (strlen(saved) > JOURNAL_PAST_BYTES_MAX)
		abort();
	history_release(history);
	return json_text(json);
}

static char *read_as_file(const uint8_t *data, size_t size, size_t chunk)
{
	struct history history = { 0 };

	scan_log(&history, "consul-0", data, size, chunk);
	return derive(&history, 0);
}

static void read_as_export(const uint8_t *data, size_t size)
{
	_cleanup_strv_ struct strv paths = STRV_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	struct history history = { 0 };
	FILE *file = tmpfile();

	if (!file || write(fileno(file), data, size) != (ssize_t)size || lseek(fileno(file), 0, SEEK_SET) != 0)
		abort();
	strv_add(&paths, "-");
	if (history_read_files(&history, &paths, fileno(file), -1, &err) < 0 && err.kind != ERR_INVALID)
		abort();
	fclose(file);
	free(derive(&history, 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *mark = size > 0 ? memchr(data, '\f', size) : NULL;
	const size_t length = mark ? (size_t)(mark - data) : size;
	_cleanup_free_ char *whole = read_as_file(data, length, length), *in_chunks = read_as_file(data, length, 37);
	struct history live = { .is_live = true, .size = 3, .from = NOW_MS - MINUTES(120), .to = NOW_MS };

	if (!str_equal(whole, in_chunks))
		abort();
	read_as_export(data, size);
	live.created_at = live.from;
	live.saved = mark ? cJSON_ParseWithLength((const char *)mark + 1, size - length - 1) : NULL;
	scan_log(&live, "consul-0", data, length / 2, length);
	scan_log(&live, "consul-1", data, length, length);
	history_add_sighting(&live, NOW_MS, 12, "consul-1");
	free(derive(&live, MINUTES(120)));
	return 0;
}
