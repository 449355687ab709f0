/*
 * The simulated cluster: plan, act, recoveries and drills against thousands of random faults.
 *
 *     sim [--seeds COUNT] [--from SEED] [-j WORKERS] [--stop]   so many seeds; --stop: until the first violation
 *     sim [--seeds COUNT] --all                                 continues after any number of violations
 *     sim --seed SEED [-v]                                      one, exactly as before; -v tells all that happens
 *     sim --catalog [--seeds COUNT] [--from SEED | --seed SEED] the same for what dead pods have left: catalog.h
 *
 * With --first replace, sealed or recovery, each story begins with that goal. With --first deploy, each story is one
 * deploy (deploy_state.h). With --first year, it is a sequence of many commands (year.h). story_state.h describes
 * plain-year, renewal, chart, matrix, damage and operator. With --first matrix, --seeds 0 runs each row once.
 * Exit code 0: no rule was violated.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "catalog.h"
#include "story.h"
#include "util/mem.h"
#include "util/str.h"

#define WORKERS_MAX 64
#define SEED_CPU_S  20 /* a seed that computes for longer hangs: it is killed by a signal */
#define TOLD_MAX    10 /* violations in full, of each worker */

struct options {
	bool catalog; /* the seeds are those of catalog.h */
	uint64_t from, seeds, workers;
	int first;
	bool one, verbose, stop, all;
};

/* What a worker tells the others, and who comes after it if it dies. */
struct shared {
	volatile uint64_t seed[WORKERS_MAX];
	volatile bool stop;
	struct totals totals[WORKERS_MAX];
};

static int usage(void)
{
	fprintf(stderr, "usage: sim [--first GOAL] [--seeds COUNT] [--from SEED] [-j WORKERS] [--stop | --all] | "
	                "--seed SEED [-v]\n");
	return 2;
}

static int parse(int argc, char **argv, struct options *options)
{
	*options = (struct options){ .from = 1, .seeds = 3000, .workers = 1, .first = -1 };
	for (int i = 1; i < argc; i++) {
		uint64_t *number = NULL;

		if (str_equal(argv[i], "-v"))
			options->verbose = true;
		else if (str_equal(argv[i], "--catalog"))
			options->catalog = true;
		else if (str_equal(argv[i], "--stop"))
			options->stop = true;
		else if (str_equal(argv[i], "--all"))
			options->all = true;
		else if (str_equal(argv[i], "--first") && i + 1 < argc && story_kind(argv[i + 1]) >= 0)
			options->first = story_kind(argv[++i]);
		else if (str_equal(argv[i], "--seeds"))
			number = &options->seeds;
		else if (str_equal(argv[i], "--from") || str_equal(argv[i], "--seed"))
			number = &options->from;
		else if (str_equal(argv[i], "-j"))
			number = &options->workers;
		else
			return -1;
		if (str_equal(argv[i], "--seed"))
			options->one = true;
		if (number && (++i == argc || str_to_uint64(argv[i], number) < 0))
			return -1;
	}
	if (options->first == story_kind("matrix") && options->seeds == 0)
		options->seeds = (uint64_t)story_matrix_rows();
	if (options->workers < 1 || options->workers > WORKERS_MAX)
		return -1;
	return 0;
}

static void work(const struct options *options, uint64_t worker, struct shared *shared)
{
	struct totals *totals = &shared->totals[worker];

	for (uint64_t i = worker; i < options->seeds && !shared->stop; i += options->workers) {
		shared->seed[worker] = options->from + i;
		setitimer(ITIMER_PROF, &(struct itimerval){ .it_value.tv_sec = SEED_CPU_S }, NULL);
		if (!story_run(options->from + i, options->first, false, totals) &&
		    (options->stop || (totals->violations >= TOLD_MAX && !options->all)))
			shared->stop = true;
	}
}

static bool wait_for_workers(const struct options *options, const pid_t *pids, const struct shared *shared)
{
	bool fine = true;

	for (uint64_t i = 0; i < options->workers; i++) {
		int status;

		if (waitpid(pids[i], &status, 0) == pids[i] && WIFEXITED(status) && WEXITSTATUS(status) == 0)
			continue;
		fine = false;
		printf("seed %" PRIu64 ": the worker died%s\n", shared->seed[i],
		       WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF ? ", since the seed took too long" : "");
	}
	return fine;
}

static void print_goals(const struct totals *totals)
{
	printf("sim: %" PRId64 " recoveries, %" PRId64 " of them forced; %" PRId64 " drills\n", totals->recovered,
	       totals->forced, totals->drills);
	printf("sim: rollouts without faults had no leader for %" PRId64 " ms in the median, %" PRId64 " ms at most\n",
	       totals_leaderless_ms(totals, 500), totals_leaderless_ms(totals, 1000));
}

static void print_years(const struct totals *totals)
{
	printf("sim: %" PRId64 " manual edits, %" PRId64 " recoveries, %" PRId64 " total losses (%" PRId64
	       " became unprovable), %" PRId64 " restores\n",
	       totals->edits, totals->recovered, totals->total_losses, totals->unprovable_losses, totals->restores);
	printf("sim: %" PRId64 " health checks after a loss, %" PRId64 " requests for a server with foreign data\n",
	       totals->reported_losses, totals->foreign_requests);
	printf("sim: %" PRId64 " refusals of latest, %" PRId64 " undo copies, %" PRId64 " manual restores, %" PRId64
	       " attached volumes\n",
	       totals->refused_restores, totals->undo_copies, totals->manual_restores, totals->attached_volumes);
	printf("sim: %" PRId64 " grants, %" PRId64 " revocations, %" PRId64 " tokens revoked again, %" PRId64
	       " permissions given back, %" PRId64 " deploys of declared clients\n",
	       totals->grants, totals->revocations, totals->revoked_again, totals->given_back, totals->declarations);
	printf("sim: %" PRId64 " uploads of the snapshot's ACLs, %" PRId64 " refusals without a choice, %" PRId64
	       " outdated copies, %" PRId64 " logins lost after the last copy\n",
	       totals->acl_restores, totals->acl_refusals, totals->drifts, totals->lost_logins);
	printf("sim: %" PRId64 " restores killed, %" PRId64 " reported by health, %" PRId64
	       " finished without another upload\n",
	       totals->killed_restores, totals->reported_restores, totals->finished_restores);
}

static void print_rotations(const struct totals *totals)
{
	printf("sim: %" PRId64 " certificates, %" PRId64 " CAs (%" PRId64 " pauses) and %" PRId64
	       " gossip keys rotated; %" PRId64 " rotations of tokens; %" PRId64 " printed commands finished changes\n",
	       totals->rotated_certificates, totals->rotated_cas, totals->paused_cas, totals->rotated_gossip_keys,
	       totals->rotated_tokens, totals->resumed);
}

static void print_operators(const struct totals *totals)
{
	const int64_t *endings = totals->endings;

	printf("sim: %" PRId64 " commands followed, %" PRId64 " withheld; %" PRId64 " repairs of nodes or templates\n",
	       totals->followed, totals->obstacles, totals->outside_repairs);
	printf("sim: %" PRId64 " ended healthy; at a decision: %" PRId64 " about --force, %" PRId64
	       " between two clusters, %" PRId64 " the same without a token, %" PRId64 " without any data, %" PRId64
	       " about a manual repair\n",
	       endings[END_HEALTHY], endings[END_FORCE], endings[END_TWO_CLUSTERS], endings[END_NO_ACCESS],
	       endings[END_NO_DATA], endings[END_BY_HAND]);
}

static void print_details(int first, const struct totals *totals)
{
	if (first == story_kind("matrix"))
		printf("sim: %" PRId64 " cells, %" PRId64 " faulty; %" PRId64
		       " refused with a command that made progress, %" PRId64 " refused in the finished state too\n",
		       totals->cells, totals->faulty_cells, totals->redirected_cells, totals->impossible_cells);
	else if (first == story_kind("operator"))
		print_operators(totals);
	else if (first < story_kind("deploy"))
		print_goals(totals);
	else if (first != story_kind("chart") && first != story_kind("damage"))
		printf("sim: %" PRId64 " rollbacks, %" PRId64 " pauses, %" PRId64 " uninstalls\n", totals->rollbacks,
		       totals->pauses, totals->uninstalls);
	if (first == story_kind("year"))
		print_years(totals);
	if (first == story_kind("year") || first == story_kind("chart"))
		print_rotations(totals);
}

static int run_many(const struct options *options)
{
	struct shared *shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	struct totals totals = { 0 };
	pid_t pids[WORKERS_MAX];
	bool fine;

	if (shared == MAP_FAILED) {
		perror("sim");
		return 2;
	}
	for (uint64_t i = 0; i < options->workers; i++) {
		fflush(stdout);
		pids[i] = fork();
		if (pids[i] < 0) {
			perror("sim");
			return 2;
		}
		if (pids[i] == 0) {
			work(options, i, shared);
			fflush(stdout);
			_exit(0);
		}
	}
	fine = wait_for_workers(options, pids, shared);
	for (uint64_t i = 0; i < options->workers; i++)
		totals_add(&totals, &shared->totals[i]);
	printf("sim: %" PRId64 " seeds, %" PRId64 " violated a rule; %" PRId64 " goals reached, %" PRId64
	       " rightly refused, %" PRId64 " with the quorum lost; %" PRId64 " runs, %" PRId64 " killed, %" PRId64
	       " orders in %" PRId64 " simulated hours\n",
	       totals.seeds, totals.violations, totals.reached, totals.refused, totals.lost, totals.runs, totals.killed,
	       totals.orders, totals.minutes / 60);
	print_details(options->first, &totals);
	return fine && totals.violations == 0 ? 0 : 1;
}

int main(int argc, char **argv)
{
	struct options options;
	struct totals *totals = mmap(NULL, sizeof(*totals), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (totals == MAP_FAILED || parse(argc, argv, &options) < 0)
		return usage();
	setvbuf(stdout, NULL, _IOLBF, 0);
	if (options.catalog)
		return options.one ? catalog_run_seed(options.from) : catalog_run_seeds(options.from, options.seeds);
	if (!options.one)
		return run_many(&options);
	return story_run(options.from, options.first, options.verbose, totals) ? 0 : 1;
}
