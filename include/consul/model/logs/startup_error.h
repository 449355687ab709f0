/* consul/model/logs/startup_error.h - why Consul does not start with a server's data, from its log: see consul/observe/data_dir.h. */
#ifndef CONSUL_MODEL_STARTUP_ERROR_H
#define CONSUL_MODEL_STARTUP_ERROR_H

enum startup_error {
	STARTUP_FINE,       /* the container runs, or its log names no cause */
	STARTUP_TOO_OLD,    /* away for longer than server_rejoin_age_max: its data is whole, and it refuses to start */
	STARTUP_NEWER,      /* a newer Consul wrote its data, which is whole; this version cannot read it */
	STARTUP_ENTERPRISE, /* Consul Enterprise wrote its data, which is whole; the Community Edition cannot read it */
	STARTUP_CORRUPT,    /* its raft store or snapshot cannot be opened */
	STARTUP_BAD_PEERS,  /* raft/peers.json cannot be used */
	STARTUP_BAD_METADATA, /* server_metadata.json cannot be read: its data is whole */
	STARTUP_OTHER,      /* another error before it ended */
};

/* The end of "consul-2 does not start: …". NULL: the data is fine, or only needs another image (consul/model/logs/data_too_new.h). */
const char *startup_error_text(enum startup_error startup_error);

#endif
