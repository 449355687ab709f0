/* user.h - the user ID and group ID with which the official images run Consul. */
#ifndef CONSUL_MODEL_USER_H
#define CONSUL_MODEL_USER_H

enum { CONSUL_USER = 100, CONSUL_GROUP = 1000 };

#endif
