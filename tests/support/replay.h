/*
 * replay.h - an API server that returns what a real cluster once returned. tests/e2e/support/states/recording.py writes the
 * recordings, and describes their format.
 *
 * Every response has the recorded Date header. The plugin takes the time from that header, so a recording does not age.
 * A test can add `stall_ms` to an answer. The whole server then stops for that time, as on an overloaded machine.
 */
#ifndef SUPPORT_REPLAY_H
#define SUPPORT_REPLAY_H

#include <cjson/cJSON.h>

#include "apiserver.h"

struct replay;

/* Serves one part of the recording, such as "fault". The recording is copied. */
struct replay *replay_start(const cJSON *recording, const char *part);

/*
 * Withholds the part's answer with this index: the request is either never answered, or fails with HTTP 500. Call it
 * before the first request. Returns the request's name as a new string.
 */
enum replay_fault { REPLAY_DELAYS, REPLAY_FAILS };
char *replay_withhold(struct replay *replay, size_t index, enum replay_fault fault);

/* Returns whether that request has arrived. */
bool replay_has_withheld(const struct replay *replay);

struct apiserver *replay_api(struct replay *replay);

/* Frees the replay. Returns a new string with a line for each request that is not recorded, or whose script has changed. */
char *replay_stop(struct replay *replay);

#endif
