/* consul/model/app/traffic.h - counts the requests of an application's pods in the debug logs of agents. Pure. */
#ifndef CONSUL_MODEL_APP_TRAFFIC_H
#define CONSUL_MODEL_APP_TRAFFIC_H

#include <cjson/cJSON.h>

#include "consul/model/gaps.h"
#include "util/str.h"

enum { APP_LISTS_MAX = 8 };

/* This is what the agents have seen of one pod. A request for something that does not exist counts as successful. */
struct app_traffic {
	const cJSON *pod; /* borrowed */
	char *agent;      /* An agent that the pod has reached, or NULL. */
	int64_t succeeded, failed, connections;
	bool is_authorized;     /* A request has succeeded that ACLs would have denied, rather than filtered. */
	bool has_transactions;  /* Consul does not log that it has denied a transaction. */
	bool has_registration;  /* The pod has registered a service, or has updated a health check. */
	struct strv lists;      /* The distinct results of api_path_of_list for the successful reads. */
	struct strv keys;       /* The distinct results of api_path_of_key for the successful reads. */
	struct strv locks;      /* Such paths for the keys that the pod has tried to lock. Consul does not log the result. */
	struct strv sessions;   /* The sessions that the pod has used or renewed. */
	bool has_write, scrapes; /* The pod has written something, or has asked for metrics in Prometheus's format. */
	char *error, *rejecter; /* The log line of the last failed request, and the agent that wrote it. */
	struct strv unfinished; /* The connections whose current request has had an error. */
};

/* This is a lock that the application may need, and that a session holds. Its strings are safe to print. */
struct app_lock {
	char *path; /* The result of api_path_of_key, or NULL if there is no such lock. */
	char *key, *session, *name, *node;
	bool expires; /* The session has a TTL, or depends on the health check of a service. */
};

/* This is what the application's reads return if they are repeated with the user's token. */
struct app_content {
	/* The path of an empty result. Each is NULL if another read of the same kind has a result. */
	char *no_instance, *no_key;
	bool is_prefix;          /* no_key is a prefix of keys. */
	char *no_metrics;        /* The agent whose metrics in Prometheus's format are empty, or NULL. */
	char *reason;            /* Consul's reason for that, safe to print, or NULL. */
	struct app_lock lock;
};

struct app_watch {
	struct app_traffic *pods; /* The running pods that have an address of their own. */
	size_t count;
	int64_t duration_ms; /* 0 if nothing was seen, and some agents could not be watched. */
	struct app_content content;
	struct gaps gaps;    /* What could not be observed. Each subject includes the reason. */
};

/* Returns the entry of the pod that has this IP address, or NULL. The address may have a port. */
struct app_traffic *app_watch_find(const struct app_watch *watch, const char *address);

/* Takes a line of an agent's log in JSON format. `host` is the entry of the pod in which the agent runs, or NULL. */
void app_watch_take_line(struct app_watch *watch, const char *agent, struct app_traffic *host, const char *line);

/* Returns the sums of the counters. `agent` is set if any pod has reached an agent. */
struct app_traffic app_watch_total(const struct app_watch *watch);

/* Returns whether a pod was seen to use the session. */
bool app_watch_has_session(const struct app_watch *watch, const char *session);

/* Returns the number of pods that have tried to lock this path, or any path if it is NULL. */
size_t app_watch_count_contenders(const struct app_watch *watch, const char *path);

void app_lock_release(struct app_lock *lock);
void app_watch_release(struct app_watch *watch);

#endif
