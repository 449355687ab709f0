/* The state that one run of `deploy`, `diff` or `upgrade` keeps between its plans. */
#ifndef CMD_DEPLOY_RUN_H
#define CMD_DEPLOY_RUN_H

#include "cmd/common/connect.h"
#include "cmd/deploy.h"
#include "consul/deploy/execute.h"
#include "util/clock.h"

/* The time for replacing servers, unless --timeout is given. */
#define DEPLOY_ROLL_TIMEOUT_MS ((int64_t)15 * 60 * 1000)

struct deploy_run {
	const struct cmd_context *context;
	const struct deploy_options *options;
	struct consul_cluster *cluster;
	struct deploy_request request;
	struct apply_list files; /* the objects of -f */
	struct strv sets;        /* the StatefulSets of Consul servers that the run applies */
	struct owner owner;      /* of the StatefulSet, if this command must warn of it */
	struct deploy_history history;
	int exit_code;

	struct strv said;      /* see deploy_is_news */
	struct strv agreed;    /* the questions that the user has confirmed */
	struct strv validated; /* images and settings that Consul has accepted, or could not check */
	struct strv unchecked; /* what the preflight could not check, if no plan shows that */
	struct strv written;   /* the objects that any stage writes, which are never reported as unchanged */
	size_t stage_count;    /* of the list that the user has seen; 0: none was shown */
	size_t created, unchanged; /* objects that a terminal has yet to show as a number */
	bool is_predicted;        /* the user may only read, so the API server has not tested the changes */
	bool has_applied;         /* unchanged objects are not printed again */
	bool is_staged;           /* the run has begun the first of several changes */
	bool has_tried_lock;      /* for a cluster without its StatefulSet, where the Lease is optional */
	bool has_renewed;         /* the servers' certificate */
	bool has_new_ca;          /* the run has given the clients a CA with a new key */
	bool overwrites_schedule; /* the user has agreed to that */
	char *asked_secret;       /* of a Certificate that this run has created */

	/* What the run has made of an existing StatefulSet. */
	cJSON *sent_set;       /* as the API server returned it; NULL: nothing was applied yet */
	int64_t sent_replicas; /* 0: the run has not scaled */
};

/* Returns true the first time for this key. Each plan finds the same things, and the run prints them once. */
bool deploy_is_news(struct deploy_run *run, const char *key);

/* Prints each new line as a warning. */
void deploy_warn(struct deploy_run *run, const struct strv *lines);

bool deploy_only_shows(const struct deploy_options *options);

/* Returns the cluster of one of run->sets. */
struct consul_cluster *deploy_cluster(const struct deploy_run *run, const char *set_name);

/* Observes the servers of that cluster. The caller releases ret_state in either case. */
int deploy_observe(const struct deploy_run *run, const char *set_name, struct cluster_state *ret_state, struct err *err)
	__attribute__((warn_unused_result));

/* Returns when one round of requests must end: after --timeout, or else after a minute, or more for many objects. */
int64_t deploy_deadline_ms(const struct deploy_run *run);

/* Asks the user, unless --yes or earlier responses cover all questions. Fails as described in cmd/common/confirm.h. */
int deploy_confirm(struct deploy_run *run, const struct strv *questions, const struct upgrade *upgrade, bool *ret_has_asked,
		   struct err *err) __attribute__((warn_unused_result));

/* Takes the Lease. If is_optional, a missing permission is only a warning. */
int deploy_lock(const struct deploy_run *run, struct consul_cluster *cluster, bool is_optional, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the words of the command that resumes the run, as a new string. */
char *deploy_resume_arguments(const struct deploy_run *run) __attribute__((warn_unused_result));

#endif
