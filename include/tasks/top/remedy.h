/* tasks/top/remedy.h - decides which data of a snapshot needs a remedy, and says what to do about it. Pure. */
#ifndef TASKS_TOP_REMEDY_H
#define TASKS_TOP_REMEDY_H

#include "tasks/top/space.h"

/* Returns the kind that is largest, or has grown most. Returns -1 if even that kind is too small to need a remedy. */
int space_dominant_kind(const struct space *space);

/* Returns what to do about too much data of this kind, as static sentences. The page "top" has the details. */
const char *space_kind_remedy(int kind);

/* Returns the auth method whose tokens pile up because they never expire, or NULL. Call space_rank first. */
const struct tally_entry *space_token_pile(const struct space *space);

#endif
