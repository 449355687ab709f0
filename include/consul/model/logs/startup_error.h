/*
 * consul/model/logs/startup_error.h - the reasons why Consul cannot start with a server's existing data, as reported in
 * the server's log. See consul/observe/diagnostics/data_dir.h.
 */
#ifndef CONSUL_MODEL_STARTUP_ERROR_H
#define CONSUL_MODEL_STARTUP_ERROR_H

enum startup_error {
	STARTUP_FINE,       /* The container is running, or its log shows no cause. */
	STARTUP_TOO_OLD,    /* The server was down for longer than server_rejoin_age_max. Its data is intact. */
	STARTUP_NEWER,      /* The data is intact, but a newer Consul wrote it and this version cannot read it. */
	STARTUP_ENTERPRISE, /* The data is intact, but Enterprise wrote it and the Community Edition cannot read it. */
	STARTUP_CORRUPT,    /* The Raft log store or snapshot cannot be opened. */
	STARTUP_BAD_PEERS,  /* raft/peers.json cannot be used */
	STARTUP_BAD_METADATA, /* server_metadata.json cannot be read. The data is intact. */
	STARTUP_BAD_NODE_ID,  /* The file node-id is empty or damaged. */
	STARTUP_OTHER,      /* Consul logged some other error before it exited. */
};

/* What the log of a running container shows about an agent that does not respond. */
enum startup_progress {
	PROGRESS_UNKNOWN,
	PROGRESS_REFUSES, /* Consul has logged that it does not start. It can wait for a minute before it exits. */
	PROGRESS_STARTED, /* Consul has passed the checks that precede its start. */
};

/*
 * Returns the static text that completes the message "consul-2 does not start: …". Returns NULL for STARTUP_FINE and
 * STARTUP_OTHER, and for the errors that consul/model/logs/data_too_new.h describes.
 */
const char *startup_error_text(enum startup_error startup_error);

#endif
