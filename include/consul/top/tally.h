/*
 * consul/top/tally.h - adds up counts and bytes by name, in bounded memory. Pure.
 *
 * A tally keeps at least the TALLY_KEPT largest names. If there are more names, the smallest ones are dropped, and a dropped
 * name that appears again starts from zero.
 */
#ifndef CONSUL_TOP_TALLY_H
#define CONSUL_TOP_TALLY_H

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

/* The size of something in a snapshot. Unless two snapshots are compared, before is zero. */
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

/* Starts as zeros. */
struct tally {
	struct tally_entry *entries;
	size_t count;
};

void tally_add(struct tally *tally, const char *name, struct amount amount);

/* Merges the entries that have the same name. Call this after the last tally_add. */
void tally_finish(struct tally *tally);

/* Adds to the earlier amount of a name in a finished tally. Ignores names that the tally does not contain. */
void tally_add_before(struct tally *tally, const char *name, struct amount amount);

/* Finishes the tally, and sorts it by descending growth. Nothing may be added afterwards. */
void tally_rank(struct tally *tally);

void tally_release(struct tally *tally);

#endif
