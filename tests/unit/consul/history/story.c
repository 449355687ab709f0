#include "story.h"

#include "consul/history/scan.h"
#include "util/buf.h"
#include "util/clock.h"

struct cluster_state story_state;
struct history story;

void story_begin(void)
{
	story_begin_with(3);
}

void story_begin_with(size_t servers)
{
	sample_init(&story_state, servers);
	story_state.set.created_at = SAMPLE_NOW - 100000;
	replace_string(&story_state.set.uid, xstrdup("set"));
	ARRAY_FOR_EACH (server, story_state.servers, story_state.server_count) {
		server->pod.created_at = server->pod.containers[0].started_at = story_state.set.created_at;
		server->view.self.term = 0;
	}
	story = (struct history){ .is_live = true, .to = STORY_MS(STORY_END) + 999, .heartbeat_ms = SECONDS(5) };
}

void story_end(void)
{
	history_release(&story);
	cluster_state_release(&story_state);
}

void story_log(int server, const struct story_line *lines, size_t count)
{
	struct log_scan *scan = log_scan_new(&story, story_state.servers[server].name);

	ARRAY_FOR_EACH (line, lines, count) {
		const int64_t at = STORY_MS(line->at);
		_cleanup_free_ char *time = clock_format_rfc3339(at / 1000);
		_cleanup_free_ char *text = xasprintf("%.19s.%03dZ %s\n", time, (int)(at % 1000), line->text);

		log_scan_feed(scan, text, strlen(text), NULL);
	}
	log_scan_finish(scan, (struct span){ .to = story.to });
}

void story_object(history_reader *read, int at, const char *json)
{
	_cleanup_free_ char *time = clock_format_rfc3339(STORY_MS(at) / 1000);
	_cleanup_buf_ struct buf text = BUF_TEXT;
	_cleanup_json_ cJSON *object = NULL;

	for (; *json; json++)
		if (*json == '@')
			buf_adds(&text, time);
		else
			buf_addc(&text, (char)(*json == '\'' ? '"' : *json));
	object = cJSON_Parse(buf_text(&text));
	cr_assert(object, "%s", buf_text(&text));
	read(&story, &story_state, object);
}

void story_replace_pod(int server, int stopped_at, int started_at)
{
	struct kube_pod *pod = &story_state.servers[server].pod;
	_cleanup_free_ char *event =
	    xasprintf("{'reason': 'Killing', 'firstTimestamp': '@', 'source': {'host': 'node-9'}, "
	              "'involvedObject': {'name': '%s', 'fieldPath': 'spec.containers{consul}'}}",
	              pod->name);

	story_object(history_read_pod_event, stopped_at, event);
	pod->containers[0].started_at = STORY_MS(started_at) / 1000;
	pod->created_at = pod->containers[0].started_at - 1;
}

static void add_entry(struct buf *out, const char *indent, const struct incident *incident)
{
	_cleanup_free_ char *text = incident_text(incident, 1);

	buf_addf(out, "%s%d %s\n", indent, (int)((incident->from - STORY_MS(0)) / 1000), text);
}

void story_expect(const char *expected)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_(spans_release) struct spans unknown = { 0 };

	story.from = STORY_MS(0);
	history_read_state(&story, &story_state);
	history_derive(&story, SECONDS(STORY_END));
	ARRAY_FOR_EACH (incident, story.incidents.items, story.incidents.count) {
		if (incident->is_cited)
			continue;
		add_entry(&out, "", incident);
		for (size_t i = 0; incident_counts(incident) && i < incident->related_count; i++)
			add_entry(&out, "  ", incident->related[i]);
	}
	unknown = history_unknown(&story);
	ARRAY_FOR_EACH (gap, unknown.items, unknown.count)
		buf_addf(&out, "unknown %d to %d\n", (int)((gap->from - STORY_MS(0)) / 1000),
		         (int)((gap->to - STORY_MS(0)) / 1000));
	cr_assert_str_eq(buf_text(&out), expected, "got:\n%sexpected:\n%s", buf_text(&out), expected);
}
