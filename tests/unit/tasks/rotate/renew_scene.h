/*
 * A world of three servers for new certificates: files that kubelet brings late, runs that are killed anywhere, servers
 * that start again in between, a Lease that is lost. After every reload each server must trust each other's
 * certificate.
 */
#ifndef TEST_RENEW_SCENE_H
#define TEST_RENEW_SCENE_H

#include "tasks/rotate/execute.h"
#include "consul/security/ca.h"
#include "util/str.h"

#define FAKE_NOW     ((int64_t)1800000000)
#define FAKE_DAY_S   ((int64_t)86400)
#define FAKE_SERVERS 3
#define FAKE_NEVER   SIZE_MAX

/* What a server has loaded. */
struct loaded {
	char *bundle, *certificate;
	size_t writes; /* fake.writes at that time */
};

struct fake {
	struct renew_state secrets; /* If `unusable` is set, the Secret has the wrong key. */
	char *mark;                 /* The annotation that records the rotation, or NULL. */
	struct loaded loaded[FAKE_SERVERS];
	int64_t now_ms, written_ms;
	int64_t lag_ms;        /* from a change of the Secret until it is in the pods */
	size_t calls, kill_at; /* that call of the world is the last one … */
	bool kill_after;       /* … and has its effect */
	size_t kill_at_write;  /* The run is killed after so many writes of Secrets; 0: it is not. */
	size_t writes, reloads;
	size_t stuck;               /* a server whose files never come, + 1 */
	enum err_kind reload_error; /* 0: none */
	bool no_https, conflict;
	bool jobs_use_config_map;
	bool agents_use_config_map; /* which this world never updates */
	int64_t certificate_days;
	size_t agent_renewals; /* the requests to replace a certificate that is still good */
	size_t keeps, lost_at;   /* another user has the Lease at that time, + 1 */
	size_t effects;          /* what was written, hurried or reloaded after it was lost */
	int64_t kept_ms, gap_ms; /* when last; the longest time between two */
	struct strv lines;
};

/* The servers' authority, and one that is not trusted yet; between the two calls. */
extern struct key_pair fake_authority, fake_other;
void fake_make_authorities(void);
void fake_release_authorities(void);

/* Three servers with a certificate for so many days. */
void fake_start(struct fake *fake, int64_t days);
void fake_stop(struct fake *fake);

/* One run, of five minutes at most. */
int fake_run(struct fake *fake, const struct renew_request *request, struct err *err);

/* The server loads what the Secret has; that all trust all. */
void fake_load(struct fake *fake, size_t server);
void fake_expect_trust(const struct fake *fake);

/*
 * Returns a new string with all that the next run depends on: the writes so far, their age, and what each server has
 * loaded. It leaves out the random keys, so that runs with the same request can be compared.
 */
char *fake_describe(const struct fake *fake);

/* A certificate by that authority; new string. */
char *fake_issue(const struct key_pair *by, int64_t days);

#endif
