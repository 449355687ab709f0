/* The judgement of `reap --services`, `--agents` and `--tokens`, against a world in which the truth is known. */
#ifndef SIM_CATALOG_H
#define SIM_CATALOG_H

#include <stdint.h>

/* The exit code: 1 if a living entry is chosen, which is a VIOLATION, or if some kind of dead entry never is. */
int catalog_run_seeds(uint64_t from, uint64_t seeds);

/* Runs one seed, which need not choose every kind of dead entry. Returns 1 for a VIOLATION, and otherwise 0. */
int catalog_run_seed(uint64_t seed);

#endif
