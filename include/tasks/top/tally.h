/*
 * tasks/top/tally.h - adds up counts and bytes by name, in bounded memory. This module sends no requests.
 *
 * A tally keeps at least the TALLY_KEPT names that have the most bytes. If there are more names, those with the fewest
 * bytes are dropped. A dropped name that appears again starts from zero.
 */
#ifndef TASKS_TOP_TALLY_H
#define TASKS_TOP_TALLY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TALLY_KEPT ((size_t)16 * 1024)

/* Longer names are truncated. */
#define TALLY_NAME_MAX ((size_t)256)

struct amount {
	uint64_t count;
	uint64_t bytes;
};

/* This struct holds the size of some data in a snapshot. `before` is zero unless two snapshots are compared. */
struct measure {
	struct amount now;
	struct amount before;
};

void amount_add(struct amount *sum, struct amount amount);
void measure_add(struct measure *sum, const struct measure *measure);

/* Returns now.bytes minus before.bytes. This is the size itself unless two snapshots are compared. */
int64_t measure_growth(const struct measure *measure);

struct tally_entry {
	char *name;
	struct measure measure;
};

/* Initialize this struct to zero. */
struct tally {
	struct tally_entry *entries;
	size_t count;
};

void tally_add(struct tally *tally, const char *name, struct amount amount);

/* Merges the entries that have the same name. Call this after the last tally_add. */
void tally_finish(struct tally *tally);

/*
 * Adds `amount` to measure.before of the entry with this name. The tally must be finished. Ignores names that the tally
 * does not contain.
 */
void tally_add_before(struct tally *tally, const char *name, struct amount amount);

/* Finishes the tally, and sorts it by descending growth. Nothing may be added afterwards. */
void tally_rank(struct tally *tally);

void tally_release(struct tally *tally);

#endif
