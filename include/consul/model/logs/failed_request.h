/*
 * consul/model/logs/failed_request.h - parses the log line that an agent writes for a failed request to its HTTP API.
 * Pure.
 *
 * Source: Consul's agent/http.go. Consul does not log requests that fail before they reach a handler, for example
 * because of an unknown path or a failed TLS handshake.
 */
#ifndef CONSUL_MODEL_FAILED_REQUEST_H
#define CONSUL_MODEL_FAILED_REQUEST_H

enum request_failure {
	REQUEST_NONE,           /* The line is not about an API request. */
	REQUEST_DENIED,         /* ACLs denied the request. */
	REQUEST_MAY_NOT_WRITE,  /* ACLs denied a write by a valid, non-anonymous token, whose policy lacks a permission. */
	REQUEST_MALFORMED,      /* The method is wrong or a part is missing, as is typical of a scanner. */
	REQUEST_NOT_REGISTERED, /* this agent does not have the service or check */
	REQUEST_ABSENT,         /* The requested object does not exist. Clients often send such reads on purpose. */
	REQUEST_AGENT_FAULT,    /* The agent cannot serve the request, because of its settings, files or connections. */
	REQUEST_FAILED,         /* Any other error. */
};

/* This struct describes one failed request. It owns its strings, which have not been made safe to print. */
struct failed_request {
	enum request_failure failure;
	char *endpoint; /* For example "PUT /v1/kv", without the object's name and the query string. */
	char *target;   /* "PUT /v1/kv/a?cas=1" */
	char *error;    /* The error, without the prefix that forwarding to the leader adds. */
	char *error_pattern; /* A key for grouping: the error without numbers and quoted names, plus its cause. */
	const char *cause;   /* A static explanation of the error, or NULL if none is known. */
	const char *setting; /* The agent's setting that rejects the request, or NULL. A static string. */
};

/*
 * Parses `words`, a message from log_line_words, into `ret`. `ret` must be zeroed, and remains so (REQUEST_NONE) if the
 * message is not about a request.
 */
void failed_request_read(const char *words, struct failed_request *ret);
void failed_request_release(struct failed_request *request);

#endif
