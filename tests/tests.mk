# Tests, lint, fuzzing, the lab and the benchmark. The Makefile includes this file.

.PHONY: test test-all check unit cli sim mutants e2e asan lint fuzz bench lab-up lab-down demo steady compdb

# ------------------------------------------------------------------------------------------- tests
# tests/support (the scripted API server, fixtures) is linked into every suite that wants it. Tests may include the headers
# that lie beside the sources.

SUPPORT       := $(call lib,support)
$(BUILD)/tests/%.o: CPPFLAGS += $(TEST_INCLUDES)
TEST_LIBS     := -lcriterion $(LIBS) -lssl -lcrypto -lpthread

# Test cases run once, so optimizing them takes longer than it saves. The simulation and the scripted servers compute more.
$(foreach kind,unit cli kubectl,$(BUILD)/tests/$(kind)/%.o): OPTIMIZE += $(TEST_OPTIMIZE)

# Each test starts its suite again, and a position-independent program would spend much of that on relocations.
ifneq ($(filter asan debug,$(VARIANT)$(BREW)),)
LINK          += -no-pie
endif

$(patsubst %.c,$(BUILD)/%.o,$(shell find tests/unit tests/cli tests/support -name '*.c')): | deps-test

$(SUPPORT): $(patsubst %.c,$(BUILD)/%.o,$(wildcard tests/support/*.c))
	$(call say,AR,$@)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

# The folders are prerequisites, so that a deleted test leaves its suite.
define suite
$(BUILD)/suites/$(1): $(wildcard $(2:=/.) $(2:=/*/.))
$(BUILD)/suites/$(1): $(patsubst %.c,$(BUILD)/%.o,$(wildcard $(2:=/*.c) $(2:=/*/*.c)) $(addprefix tests/support/,no_libgit2.c shuffle.c slow.c)) $(3)
	$$(call say,LINK,$$@)
	$(Q)mkdir -p $$(@D)
	$(Q)$$(CC) $$(OPTIMIZE) $$(LINK) $$(LDFLAGS) -o $$@ $$(filter %.o,$$^) $(3) $$(TEST_LIBS)
endef

# The tests of consul/ and tasks/ share their states, so they are one suite.
UNIT          := $(addprefix $(BUILD)/suites/unit-,util kube consul cmd)
$(eval $(call suite,unit-util,tests/unit/util,$(UTIL)))
$(eval $(call suite,unit-kube,tests/unit/kube,$(SUPPORT) $(KUBE)))
$(eval $(call suite,unit-consul,tests/unit/consul tests/unit/tasks,$(SUPPORT) $(TASKS)))
$(eval $(call suite,unit-cmd,tests/unit/cmd,$(SUPPORT) $(CMD)))
$(BUILD)/suites/unit-cmd: $(BUILD)/tests/unit/consul/sample.o # the states that screens are tried with
$(BUILD)/suites/unit-cmd: $(BUILD)/tests/unit/tasks/deploy/keeping_server.o # provides the objects that -o prints
$(eval $(call suite,cli,tests/cli,$(SUPPORT) $(CMD)))

# The plugin that cli_run_untimed runs: see tests/tools/idle_clock.h.
IDLE_CLOCK    := $(BUILD)/untimed/clock.o $(BUILD)/untimed/loop.o
$(BUILD)/suites/cli: | $(BUILD)/untimed/kubectl-consul
$(BUILD)/tests/cli/cli.o: CPPFLAGS += -DUNTIMED_PLUGIN='"$(BUILD)/untimed/kubectl-consul"'

$(IDLE_CLOCK): $(BUILD)/untimed/%.o: src/util/%.c $(BUILD)/flags
	$(call say,CC,$@)
	$(Q)mkdir -p $(@D)
	$(Q)$(COMPILE) -include tests/tools/idle_clock.h -c -o $@ $<

$(BUILD)/untimed/kubectl-consul: $(BUILD)/src/main.o $(BUILD)/tests/tools/idle_clock.o $(IDLE_CLOCK) $(CMD)
	$(call say,LINK,$@)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

unit: $(UNIT)
	$(Q)ONLY='$(ONLY)' tests/tools/run suites $$(tests/tools/run shuffled $(UNIT))

cli: $(BINARY) $(BUILD)/suites/cli
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) ONLY='$(ONLY)' tests/tools/run suites $(BUILD)/suites/cli

# Writes the output that the manual shows, and the README's picture. `cli` and `quotations-check` notice outdated output.
.PHONY: screens
screens: $(BINARY) $(BUILD)/suites/cli
	$(Q)RENEW_SCREENS=1 KUBECTL_CONSUL=$(CURDIR)/$(BINARY) ONLY='manual/*' tests/tools/run suites $(BUILD)/suites/cli
	$(Q)RENEW_SCREENS=1 $(MAKE) --no-print-directory e2e E2E_LONG=1 FILES='tests/e2e/support/screens/screens.sh tests/e2e/backup/top.sh'
	$(Q)tests/tools/quotations --update

# Delays, and then fails, each request of the recorded unhealthy states. `cli` does so for only one request of each state.
.PHONY: withheld
withheld: $(BINARY) $(BUILD)/suites/cli
	$(Q)REPLAY_REQUESTS=all $(MAKE) --no-print-directory cli ONLY='states/a_withheld*'

# Fails each request of each changing command, once and permanently. `cli` does so for one request of each command.
# SWEEP=N tries only N requests of each kind. tests/cli/sweep/faults.c has further variables.
SWEEP_LOG     := $(BUILD)/sweep.log

.PHONY: sweep
sweep: $(BINARY) $(BUILD)/suites/cli
	$(Q)rm -f $(SWEEP_LOG)
	$(Q)SWEEP='$(or $(SWEEP),all)' SWEEP_LOG=$(SWEEP_LOG) SUITE_SECONDS=21600 $(MAKE) --no-print-directory cli ONLY='sweep/*'; \
		status=$$?; sort $(SWEEP_LOG) | awk '{ print; runs += $$2 } END { print "sweep: " runs + 0 " runs" }'; exit $$status

# Creates fault states on the lab, and records what the cluster returns to `health`. STATES: names of tests/e2e/states/faults, or all.
.PHONY: record
record: $(BUILD)/suites/cli
	$(Q)RECORD=1 STATES='$(or $(STATES),all)' $(MAKE) --no-print-directory e2e E2E_LONG=1 FILES=tests/e2e/states/states.sh

# What people paste: every command that the program prints.
.PHONY: printed
printed: $(BINARY)
	$(Q)tests/tools/run printed $(BINARY)

# Each recommended command that changes a cluster has an entry in tests/e2e/advice.txt.
.PHONY: advice
advice:
	$(Q)tests/tools/run script advice tests/printed/advice

# Lists the messages that the tests on a cluster quote. `check` fails when one of them is reworded.
.PHONY: quotations quotations-check
quotations:
	$(Q)tests/tools/quotations --update

quotations-check:
	$(Q)tests/tools/run script quotations tests/tools/quotations

# The same kubeconfigs, flags and environments to every kubectl on this machine and to the plugin. ONLY: a pattern.
$(eval $(call suite,kubectl,tests/kubectl,$(SUPPORT) $(UTIL)))

.PHONY: kubectl-cases
kubectl-cases: $(BINARY) $(BUILD)/suites/kubectl
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) ONLY='$(ONLY)' tests/tools/run kubectl $(BUILD)/suites/kubectl

# Completion through the real kubectls, from both places that the program is installed to.
.PHONY: completion
completion: $(BINARY) $(BUILD)/suites/cli
	+$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) VARIANT=$(VARIANT) CC="$(CC)" tests/tools/run completion $(BUILD)/suites/cli

# No test depends on the order, or on how fast the machine is: the suites above RUNS times, LANES at a time, beside busy
# processes.
RUNS          ?= 20
LANES         ?= 1

steady: $(BINARY) $(UNIT) $(BUILD)/suites/cli
	+$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) VARIANT=$(VARIANT) CC="$(CC)" \
		tests/tools/steady $(RUNS) $(LANES) $(BUILD)/suites/cli $(UNIT)

# The simulated cluster: plan and act against random faults. SEEDS says how many are tried, DEPLOY_SEEDS the same for
# `deploy`, YEAR_SEEDS for an operator's year, and CHART_SEEDS for rotations on HashiCorp's chart. SEED replays one; add
# GOAL=deploy, year, renewal, chart, matrix or operator for those stories.
SEEDS         ?= 3000
DEPLOY_SEEDS  ?= 1000
YEAR_SEEDS    ?= 500
CHART_SEEDS   ?= 50
DAMAGE_SEEDS  ?= 300
CATALOG_SEEDS ?= 6000
OPERATOR_SEEDS ?= 600

$(BUILD)/sim: $(patsubst %.c,$(BUILD)/%.o,$(wildcard tests/sim/*.c)) $(TASKS)
	$(call say,LINK,$@)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

sim: $(BUILD)/sim
	$(Q)$(if $(SEED),$< $(if $(GOAL),--first $(GOAL)) --seed $(SEED) -v,tests/tools/run sim $< $(SEEDS))
	$(Q)$(if $(SEED)$(filter no,$(SLOW)),,tests/tools/run script sim-rare tests/sim/rare $<)
	$(Q)$(if $(SEED),,tests/tools/run sim $< $(DEPLOY_SEEDS) deploy)
	$(Q)$(if $(SEED),,tests/tools/run sim $< $(YEAR_SEEDS) year)
	$(Q)$(if $(SEED),,tests/tools/run sim $< $(YEAR_SEEDS) renewal)
	$(Q)$(if $(SEED),,tests/tools/run sim $< $(CHART_SEEDS) chart)
	$(Q)$(if $(SEED),,tests/tools/run sim $< $(OPERATOR_SEEDS) operator)
	$(Q)$(if $(SEED),,tests/tools/run sim $< $(DAMAGE_SEEDS) damage)
	$(Q)$(if $(SEED),,tests/tools/run script sim-catalog $< --catalog --seeds $(CATALOG_SEEDS))

# Only the years.
.PHONY: years
years: $(BUILD)/sim
	$(Q)tests/tools/run sim $< $(YEAR_SEEDS) year
	$(Q)tests/tools/run sim $< $(CHART_SEEDS) chart

# Only the operator who follows the advice of `health`.
.PHONY: operator
operator: $(BUILD)/sim
	$(Q)tests/tools/run sim $< $(OPERATOR_SEEDS) operator

# Every change, interrupted after each of its writes, and followed by every command. 0 seeds stands for all rows.
.PHONY: matrix
matrix: $(BUILD)/sim
	$(Q)tests/tools/run sim $< 0 matrix

# Random histories of a schedule against the scripts that remove old snapshots.
HISTORIES     ?= 15

.PHONY: retention
retention:
	$(Q)tests/tools/run script retention tests/sim/retention.py $(HISTORIES)

# Each way to break a rule that we could think of must be noticed. ONLY: names of tests/sim/mutants.
# RENEW_SEEDS=1 stores in each patch the seed that notices it.
mutants: $(BUILD)/sim
	$(Q)COMPILE="$(COMPILE)" LINK="$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS)" LIBS="$(LIBS)" tests/tools/run mutants $(BUILD) $(ONLY)

# Runs steps, also after a failure, and ends with a line for each: see tests/tools/run. Tests on a cluster mostly wait, so what needs
# no cluster runs beside them. The two sides must not build the same files.
STEPS         := BEGAN=$(shell date +%s) tests/tools/run steps

# Before a commit. It installs what is missing, and says what this machine cannot run. The cluster is the demo's,
# but nothing of it is compiled. Unless the caller names a variant, the plugin is not optimized: that compiles in less than half
# the time. `check`, `e2e` and `test-all` test the optimized and hardened program.
# The CLI tests mostly wait for time-outs. With fewer jobs, they would end long after the rest.
test: export CRITERION_JOBS ?= $(shell expr 4 \* $$(getconf _NPROCESSORS_ONLN))
test: export LAB_COMPILE := none
test: TESTED := $(if $(filter file,$(origin VARIANT)),debug,$(VARIANT))
test: deps-test
	+$(Q)TELL_CONSUL=1 REST='The rest: make check (no cluster), make tour e2e (on one), or make test-all.' \
		$(STEPS) '$(MAKE) --no-print-directory VARIANT=$(TESTED)' 'cluster & program' 'check-quick & tour TOUR=members'

# Before a release or the end of a large change: every group of tests/tools/groups.txt, on the compiled Kubernetes unless
# LAB_COMPILE says otherwise. It reuses the results whose inputs are unchanged, unless FRESH=1. `make test-NAME` runs one group.
RUN_GROUPS     = MAKE='$(MAKE)' GROUPS_PROGRAMS='$(BINARY) $(E2E_TOOLS)' tests/tools/groups

test-all: export LAB_COMPILE := $(or $(LAB_COMPILE),all)
test-all: e2e-programs
	+$(Q)$(RUN_GROUPS) $(if $(FRESH),--fresh)

test-%: e2e-programs
	+$(Q)$(RUN_GROUPS) $*

# Groups run beside each other, so what several of them need is built first.
.PHONY: e2e-programs
e2e-programs: deps-test
	$(Q)$(MAKE) $(JOBS) $(BINARY) $(E2E_TOOLS)

# What needs no cluster: the quick part, which `make test` runs, and the rest. The quick part has a slice of the simulation,
# and lacks the tests in tests/tools/slow.txt. Each calls another make: this one has asked for the libraries before they were
# installed. What waits longest begins first.
CHECK_QUICK   := all cli unit quotations-check
CHECK_REST    := printed advice kubectl-cases completion sim retention fuzz-replay krew release-refusals scripts

.PHONY: check-quick check-rest
check-quick: deps-test
	$(Q)$(MAKE) $(JOBS) -k $$(tests/tools/run shuffled $(CHECK_QUICK) sim) SLOW=no \
		SEEDS=150 DEPLOY_SEEDS=50 YEAR_SEEDS=15 CHART_SEEDS=4 CATALOG_SEEDS=1000

check-rest: deps-test
	$(Q)$(MAKE) $(JOBS) -k cli unit $(CHECK_REST) SLOW=only

check: deps-test
	$(Q)$(MAKE) $(JOBS) -k all kubectl-cases $(CHECK_QUICK) $(CHECK_REST)

# The scripts that run tests, install packages, fetch sources and choose a cluster.
.PHONY: scripts
scripts:
	$(Q)tests/tools/run script runners tests/tools/runners
	$(Q)tests/tools/run script deps tests/packaging/deps-test
	$(Q)tests/tools/run script lab-choices tests/lab/choices-test

# The real binary on a real cluster: that of E2E_KUBECONFIG, the lab, or kind. E2E_LONG=1 adds the tests that take minutes;
# FILES chooses some of tests/e2e.
E2E_TOOLS     := $(patsubst tests/e2e/%.c,$(BUILD)/e2e/%,$(wildcard tests/e2e/*.c))

$(BUILD)/e2e/%: $(BUILD)/tests/e2e/%.o $(KUBE)
	$(call say,LINK,$@)
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

e2e: $(BINARY) $(E2E_TOOLS)
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) E2E_BIN=$(CURDIR)/$(BUILD)/e2e E2E_LONG=$(E2E_LONG) tests/tools/run e2e $(FILES)

# The main commands on a cluster. TOUR chooses files of tests/tour. Unlike `make test`, it compiles Kubernetes if it must.
.PHONY: tour cluster
tour: export LAB_COMPILE := $(or $(LAB_COMPILE),missing)
tour: $(BINARY)
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) tests/tools/run tour $(TOUR:%=tests/tour/%.sh)

# Starts that cluster, if one can run here.
cluster:
	$(Q)tests/tools/run cluster

# Only builds what asan runs. Like lint, it runs beside the tests on a cluster in CI, and must leave the processors to them.
.PHONY: asan-programs suites
asan-programs: deps-test
	$(Q)nice $(MAKE) $(JOBS) VARIANT=asan all suites

suites: $(UNIT) $(BUILD)/suites/cli $(BUILD)/sim

# The tests under AddressSanitizer and UndefinedBehaviorSanitizer, those on the cluster as well if E2E=1.
asan: deps-test
	$(Q)$(MAKE) $(JOBS) VARIANT=asan SEEDS=300 DEPLOY_SEEDS=100 YEAR_SEEDS=60 CHART_SEEDS=8 OPERATOR_SEEDS=60 all unit cli sim fuzz-replay
	$(Q)$(if $(E2E),$(MAKE) --no-print-directory VARIANT=asan e2e)

# ------------------------------------------------------------------------------------------- fuzzing
# One target for each reader of foreign bytes; FUZZ_SECONDS each. The corpora are replayed by `check`.

FUZZ_SECONDS  ?= 10
FUZZERS       := $(patsubst tests/fuzz/%.c,%,$(wildcard tests/fuzz/*.c))

build/fuzz/fuzz-%: build/fuzz/tests/fuzz/%.o $(patsubst %,build/fuzz/lib%.a,consul kube util)
	$(call say,LINK,$@)
	$(Q)clang -fsanitize=fuzzer,address,undefined -o $@ $^ $(LIBS)

$(BUILD)/replay-%: $(BUILD)/tests/fuzz/%.o $(BUILD)/tests/fuzz/replay/main.o $(TASKS)
	$(call say,LINK,$@)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

fuzz-replay: $(FUZZERS:%=$(BUILD)/replay-%)
	$(Q)tests/tools/run replay $^

.PHONY: fuzz-programs
fuzz-programs: deps-fuzz
	$(Q)$(MAKE) --no-print-directory VARIANT=fuzz $(FUZZERS:%=build/fuzz/fuzz-%)

fuzz: fuzz-programs
	$(Q)tests/tools/run fuzz $(FUZZ_SECONDS) $(FUZZERS:%=build/fuzz/fuzz-%)

# -------------------------------------------------------------------------------- lab, demo, benchmark

lab-up:
	$(Q)tests/lab/lab up

lab-down:
	$(Q)tests/lab/kind down
	$(Q)tests/lab/lab down

demo: program
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) tests/tools/demo

BENCH         := $(patsubst tests/bench/%.c,$(BUILD)/bench/%,$(wildcard tests/bench/*.c))

$(BUILD)/bench/%: $(BUILD)/tests/bench/%.o $(SUPPORT) $(TASKS)
	$(call say,LINK,$@)
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(TEST_LIBS)

$(filter %_floor,$(BENCH)): $(BUILD)/bench/%: $(BUILD)/tests/bench/%.o $(TASKS)
	$(call say,LINK,$@)
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

# The program that users install: that of a release for PLATFORM, which must be this machine's. The programs NAME_floor, with
# which it is compared, have the same libraries.
STATIC        := build/static-$(PLATFORM)

bench: $(filter-out %_floor,$(BENCH)) $(E2E_TOOLS)
	$(Q)$(MAKE) --no-print-directory static ALSO='$(patsubst %,$(STATIC)/bench/%_floor,download health unpack)'
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(STATIC)/kubectl-consul HEALTH_FLOOR=$(CURDIR)/$(STATIC)/bench/health_floor \
		DOWNLOAD_FLOOR=$(CURDIR)/$(STATIC)/bench/download_floor E2E_BIN=$(CURDIR)/$(BUILD)/e2e \
		UNPACK_FLOOR=$(CURDIR)/$(STATIC)/bench/unpack_floor BENCH_BIN=$(CURDIR)/$(BUILD)/bench tests/bench/run

# A job for a snapshot beside the same by hand.
.PHONY: bench-backup
bench-backup: $(BINARY) $(BUILD)/bench/measure
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) BENCH_BIN=$(CURDIR)/$(BUILD)/bench E2E_LONG=1 tests/e2e/run tests/bench/backup

# How long writes stop during changes: the tests on the cluster that measure it, one at a time, with their limits.
TIMED         ?= $(shell grep -lE '^\s*(measured|check_time) |E2E_TIMED' tests/e2e/*/*.sh) tests/bench/applications

.PHONY: bench-outages
bench-outages: $(BINARY) $(E2E_TOOLS)
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) E2E_BIN=$(CURDIR)/$(BUILD)/e2e E2E_LONG=1 E2E_TIMED=1 E2E_LANES=1 \
		tests/e2e/run $(TIMED)

# ---------------------------------------------------------------------------------------- packages

.PHONY: debian krew dist-check lintian deb-check release-check

# The README's way to install, in bare roots of Debian 12 and 13; in the newer one the unit and CLI tests, too.
debian:
	$(Q)tests/tools/run script debian-12 tests/packaging/debian bookworm
	$(Q)tests/tools/run script debian-13 tests/packaging/debian trixie unit cli

# The checker of a release by krew's rules: src/packaging/krew/check MANIFEST ARCHIVE…
krew:
	$(Q)tests/tools/run krew

# What a release must be, which `make release` checks: see tests/packaging/dist/check.sh. A release always has a homepage.
dist-check: export HOMEPAGE := $(or $(HOMEPAGE),https://localhost/kubectl-consul)
dist-check: deps-test
	$(Q)$(MAKE) $(JOBS) dist
	$(Q)$(MAKE) $(JOBS) build/release/suites/cli
	$(Q)CLI_SUITE=$(CURDIR)/build/release/suites/cli tests/tools/run dist $(VERSION) $(DIST) $(PLATFORMS)

# deb-check uses lintian if it is installed.
lintian:
	$(Q)src/packaging/deps packages lintian

deb-check: deb
	$(Q)tests/tools/run script deb tests/packaging/deb/test $(DEB)/kubectl-consul_$(VERSION)_$$(dpkg --print-architecture).deb

# What `make release` refuses; release-check also makes a release for this machine, and installs it in each way on the cluster.
.PHONY: release-refusals
release-refusals:
	$(Q)tests/tools/run release

release-check:
	$(Q)tests/tools/run release --whole PLATFORMS=$(NATIVE)

# The release workflow with a stand-in for GitHub, and the real krew. With ON_CLUSTER=1, the installed copy operates a cluster.
.PHONY: rehearsal
rehearsal: $(BINARY)
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) LAST_LINE='^rehearsal: all was tried$$' \
		tests/tools/run script rehearsal tests/packaging/release/rehearsal $(if $(ON_CLUSTER),--on-cluster)

# -------------------------------------------------------------------------------------------- lint

lint: deps-lint
	$(Q)nice tests/tools/lint

.PHONY: lint-workflows
lint-workflows:
	$(Q)tests/tools/workflows

compdb:
	$(Q)$(MAKE) --no-print-directory -Bnk V=1 all unit cli | tests/tools/compdb > compile_commands.json
