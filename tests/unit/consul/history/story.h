/*
 * story.h - builds a history from a few log lines and Kubernetes objects. The lines were written for these tests, using
 * the messages of Consul 1.14. Times are seconds after the start of the story, which ends at STORY_END.
 */
#ifndef TEST_STORY_H
#define TEST_STORY_H

#include <criterion/criterion.h>

#include "../sample.h"
#include "consul/history/objects.h"

#define STORY_END       3600
#define STORY_MS(at_s_) (SECONDS(SAMPLE_NOW - STORY_END) + (int64_t)((at_s_) * 1000))

#define RAFT(level, text) "[" level "] agent.server.raft: " text
#define SERF(event, n)    "[INFO] agent.server.serf.lan: serf: EventMember" event ": consul-" #n " 10.0.0.1" #n
#define QUIET             "[INFO] agent.server: a line without an event"
#define STARTED(index)    RAFT("INFO", "initial configuration: index=" #index)
#define TIMED_OUT(n)      RAFT("WARN", "heartbeat timeout reached, starting election: last-leader-addr=10.0.0.1" #n ":8300")
#define NEVER_LED         RAFT("WARN", "heartbeat timeout reached, starting election: last-leader-addr= last-leader-id=")
#define CAMPAIGNS(term)   RAFT("INFO", "entering candidate state: term=" #term)
#define RETRIES           RAFT("WARN", "Election timeout reached, restarting election")
#define WON(term)         RAFT("INFO", "election won: term=" #term " tally=2")
#define FOLLOWS(n)        RAFT("INFO", "entering follower state: leader-address=10.0.0.1" #n ":8300")
#define NO_CONTACT        RAFT("WARN", "failed to contact: server-id=a time=2.5s")
#define NO_QUORUM         RAFT("WARN", "failed to contact quorum of nodes, stepping down")
#define STEPPED_DOWN      "[INFO] agent.server: cluster leadership lost"
#define SILENT(n)         "[INFO] agent.server.memberlist.lan: memberlist: Suspect consul-" #n " has failed, no acks received"
#define ANNOUNCED(n)      "[INFO] agent.server: New leader elected: payload=consul-" #n

struct story_line {
	double at;
	const char *text;
};

/* Three healthy servers that are older than the story, with Consul's default timeouts. consul-0 leads at its end. */
extern struct cluster_state story_state;
extern struct history story;

void story_begin(void);
void story_begin_with(size_t servers);
void story_end(void);

/* Adds the log of consul-N, which covers the time from its first line to the end of the story. */
void story_log(int server, const struct story_line *lines, size_t count);
#define LOG(server, ...)                                                                                               \
	story_log(server, (const struct story_line[]){ __VA_ARGS__ },                                                  \
	          sizeof((const struct story_line[]){ __VA_ARGS__ }) / sizeof(struct story_line))

/* Adds an object. In `json`, ' stands for ", and @ for the time. */
void story_object(history_reader *read, int at, const char *json);
void story_replace_pod(int server, int stopped_at, int started_at);

/* Derives the history, and compares it with one line for each entry. Related entries are indented. */
void story_expect(const char *expected);

#endif
