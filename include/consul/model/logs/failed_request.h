/*
 * consul/model/logs/failed_request.h - what an agent's log says of a request to its HTTP API that has failed. Pure.
 *
 * Source: Consul's agent/http.go. It logs no request that ends before a handler, as with an unknown path or a failed TLS
 * handshake.
 */
#ifndef CONSUL_MODEL_FAILED_REQUEST_H
#define CONSUL_MODEL_FAILED_REQUEST_H

enum request_failure {
	REQUEST_NONE,           /* the line is about no request to the API */
	REQUEST_DENIED,         /* by ACLs */
	REQUEST_MAY_NOT_WRITE,  /* the same, but the token is valid and not the anonymous one: its policy lacks a right */
	REQUEST_MALFORMED,      /* a wrong method, or a missing part: also what a scanner gets */
	REQUEST_NOT_REGISTERED, /* this agent does not have the service or check */
	REQUEST_ABSENT,         /* a read of what does not exist: clients ask that on purpose */
	REQUEST_FAILED,         /* every other error, known or not */
};

/* Owns its strings, which are not yet fit to be shown. */
struct failed_request {
	enum request_failure failure;
	char *endpoint; /* "PUT /v1/kv": without the object's name and the query */
	char *target;   /* "PUT /v1/kv/a?cas=1" */
	char *error;    /* without what forwarding to the leader puts before it */
	char *error_pattern; /* the same for errors with one cause that differ only in numbers and quoted names */
	const char *cause;   /* what the error proves beyond its words; NULL: not known. Static */
};

/* words: of log_line_words. Fills a struct of zeros, which stays so with REQUEST_NONE. */
void failed_request_read(const char *words, struct failed_request *ret);
void failed_request_release(struct failed_request *request);

#endif
