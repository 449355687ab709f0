# kubectl-consul. `make` builds, `make test` shows that it works, `make demo` lets you try it; `make help` lists more.
#
#   variables   VARIANT=release|debug|asan|fuzz|static  PLATFORM=linux-amd64|… (static)  CC=gcc|clang  V=1  WERROR=1  PREFIX DESTDIR
#   objects     build/<variant>/…, so that variants live side by side

# The version is that of the last tag vX.Y.Z; a clone without tags has the first. git writes it into the line TAG when it
# makes an archive: see .gitattributes.
TAG      := $Format:%(describe:abbrev=0,match=v[0-9]*.[0-9]*.[0-9]*)$
TAG      := $(or $(filter v%,$(TAG)),$(shell git -c safe.directory='$(CURDIR)' describe --abbrev=0 --match 'v[0-9]*.[0-9]*.[0-9]*' 2>/dev/null),v0.1.0)
VERSION  := $(TAG:v%=%)
VARIANT  ?= release
PREFIX   ?= /usr/local
NATIVE   := $(shell uname -sm | tr 'A-Z ' 'a-z-' | sed 's/x86_64/amd64/; s/aarch64/arm64/')
PLATFORM ?= $(NATIVE)
BUILD    := build/$(VARIANT)$(if $(filter static,$(VARIANT)),-$(PLATFORM))
CC       ?= gcc
Q        := $(if $(V),,@)
say       = $(if $(V),,@printf '  %-7s %s\n' $(1) $(2))

# What a release is for: each has an archive, and a place in plugin.yaml.
PLATFORMS := linux-amd64 linux-arm64 darwin-amd64 darwin-arm64

.DEFAULT_GOAL := default
.DELETE_ON_ERROR:
.SUFFIXES:
.PHONY: default all test test-all check unit cli sim mutants krew e2e asan lint fuzz bench lab-up lab-down demo steady \
        static dist dist-check deb deb-check release release-check man install uninstall clean compdb

define HELP
Build
  make              the program: build/release/kubectl-consul
  make deps         install the libraries that it needs
  make install      install it with its man pages; PREFIX=/usr/local
  make demo         start Kubernetes on this machine, and deploy Consul in it
  make lab-down     stop that cluster, and delete its data
Test
  make test         before a commit: the quick tests, and a tour on a cluster
  make unit, cli    one kind of them; ONLY='scale/*' chooses tests
  make check        all tests that need no cluster
  make e2e          tests on a cluster; FILES=tests/e2e/scale.sh, E2E_LONG=1
  make lint         format, clang-tidy, cppcheck, shellcheck, layers
  make asan         tests with AddressSanitizer and UBSan
  make sim          plans against random faults; SEEDS=3000, or one: SEED=7
  make screens      write the manual's blocks that show the program's output
  make bench        measure speed and memory; needs an idle machine
  make test-all     every test, before a release; takes hours
Package
  make krew-install build an archive, and install it with your krew
  make deb          a Debian package, in build/deb
  make release      all that a release publishes
More: src/manual/development.md
endef

.PHONY: help
help: export HELP := $(HELP)
help:
	@echo "$$HELP"

# ------------------------------------------------------------------------------------------- flags

# What differs on macOS: another linker, dlopen in the C library, and Homebrew's libraries beside the system's.
ifeq ($(shell uname -s),Darwin)
BREW          := $(shell brew --prefix)
KEGS          := $(foreach keg,openssl@3 curl zlib,$(BREW)/opt/$(keg)/lib)
PKG_CONFIG    := PKG_CONFIG_PATH=$(subst $() ,:,$(KEGS:%=%/pkgconfig)) pkg-config
SYSTEM_CFLAGS := -I$(BREW)/include
SYSTEM_LIBS   := -L$(BREW)/lib
SYSTEM_HARDEN :=
LINK_ALL      := -Wl,-dead_strip_dylibs $(KEGS:%=-Wl,-rpath,%)
LINK_RELEASE  := $(LINK_ALL)
else
PKG_CONFIG    := pkg-config
SYSTEM_CFLAGS :=
SYSTEM_LIBS   := -ldl
SYSTEM_HARDEN := -fstack-clash-protection
LINK_ALL      := -Wl,--as-needed
LINK_RELEASE  := -pie -Wl,-z,relro,-z,now $(LINK_ALL)
endif

PACKAGES      := libcurl libcjson yaml-0.1 openssl zlib
PKG_CFLAGS    := $(shell $(PKG_CONFIG) --cflags $(PACKAGES) 2>/dev/null) $(SYSTEM_CFLAGS)
LIBS          := $(shell $(PKG_CONFIG) --libs libcjson yaml-0.1 libcrypto zlib 2>/dev/null) $(SYSTEM_LIBS) -lwslay -lm

WARNINGS      := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wformat=2 -Wstrict-prototypes \
                 -Wmissing-prototypes -Wwrite-strings -Wcast-qual -Wpointer-arith -Wundef -Wvla -Wswitch-enum \
                 -Wimplicit-fallthrough -Wnull-dereference -fno-common
HARDENING     := -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fstack-protector-strong $(SYSTEM_HARDEN) -fPIE
DEFINES       := -Iinclude -D_GNU_SOURCE
CPPFLAGS      += $(DEFINES) $(PKG_CFLAGS)
STD           := -std=c11 $(WARNINGS) -g
TEST_INCLUDES := -Isrc -Itests

ifeq ($(VARIANT),release)
OPTIMIZE      := -O2 $(HARDENING)
TEST_OPTIMIZE := -O0 -U_FORTIFY_SOURCE
LINK          := $(LINK_RELEASE)
else ifeq ($(VARIANT),debug)
OPTIMIZE      := -O0
LINK          := $(LINK_ALL)
else ifeq ($(VARIANT),asan)
OPTIMIZE      := -O1 -fno-omit-frame-pointer -fsanitize=address,undefined -fno-sanitize-recover=all
LINK          := -fsanitize=address,undefined $(if $(BREW),$(LINK_ALL))
else ifeq ($(VARIANT),fuzz)
CC            := clang
OPTIMIZE      := -O1 -fno-omit-frame-pointer -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
LINK          := -fsanitize=address,undefined $(if $(BREW),$(LINK_ALL))
else ifeq ($(VARIANT),static)
# `make static` comes here, with the directory that tests/dist/libraries has made: its compiler, headers, libraries.
ifndef LIBRARIES
$(error VARIANT=static is for `make static`, which knows where the libraries are)
endif
override CC   := $(LIBRARIES)/bin/cc
override AR   := $(LIBRARIES)/bin/ar
PKG_CFLAGS    := -DKUBECTL_CONSUL_STATIC -DCURL_STATICLIB -DNGHTTP2_STATICLIB
LIBS          := -lcurl -lnghttp2 -lssl -lcrypto -lcjson -lyaml -lwslay -lz -lm
OPTIMIZE      := -O2 $(HARDENING) -g0 -ffunction-sections -fdata-sections
ifneq ($(filter darwin-%,$(PLATFORM)),)
OPTIMIZE      := $(filter-out $(SYSTEM_HARDEN),$(OPTIMIZE))
LINK          := -Wl,-dead_strip -Wl,-S
else
LIBS          += -lmimalloc
LINK           = -Wl,-z,relro,-z,now,-z,noexecstack -Wl,--gc-sections -Wl,--build-id=none -s -Wl,-Map=$@.map
endif
else
$(error VARIANT must be release, debug, asan, fuzz or static)
endif

# ccache, where it is installed, compiles the same text once for all clones: no path of this one is in the objects.
CCACHE        := $(shell command -v ccache)
COMPILE        = $(CCACHE) $(CC) $(STD) $(if $(WERROR),-Werror) $(OPTIMIZE) $(CPPFLAGS) $(CFLAGS) \
                 -ffile-prefix-map=$(CURDIR)=. -MMD -MP

# ----------------------------------------------------------------------------- program, by layers
# One archive for each layer: what links against a layer cannot use one above it.

LAYERS        := util kube consul cmd
objects        = $(patsubst %.c,$(BUILD)/%.o,$(wildcard src/$(1)/*.c src/$(1)/*/*.c))
BINARY        := $(BUILD)/kubectl-consul
lib            = $(BUILD)/lib$(1).a
UTIL          := $(call lib,util)
KUBE          := $(call lib,kube) $(UTIL)
CONSUL        := $(call lib,consul) $(KUBE)
CMD           := $(call lib,cmd) $(CONSUL)

all: $(BINARY)

# With the man pages, `sudo make install` has nothing left to build, and leaves no files of root here.
default: all $(if $(filter release,$(VARIANT)),man)

$(BINARY): $(BUILD)/src/main.o $(CMD)
	$(call say,LINK,$@)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

define archive
$(call lib,$(1)): $(call objects,$(1))
	$$(call say,AR,$$@)
	$(Q)rm -f $$@ && $$(AR) rcs $$@ $$^
endef
$(foreach layer,$(LAYERS),$(eval $(call archive,$(layer))))

# The manual's pages, for `explain`. The directory changes when one is added or removed.
PAGES         := $(sort $(wildcard src/manual/*.md))

$(BUILD)/manual.c: src/manual src/manual/pages.awk $(PAGES)
	$(call say,PAGES,$@)
	$(Q)mkdir -p $(@D)
	$(Q)awk -f src/manual/pages.awk $(PAGES) > $@

$(BUILD)/manual.o: $(BUILD)/manual.c $(BUILD)/flags
	$(call say,CC,$<)
	$(Q)$(COMPILE) -c -o $@ $<

$(call lib,cmd): $(BUILD)/manual.o

$(BUILD)/%.o: %.c $(BUILD)/flags
	$(call say,CC,$<)
	$(Q)mkdir -p $(@D)
	$(Q)$(COMPILE) -c -o $@ $<

# What says the version is compiled again when that changes.
VERSIONED     := $(addprefix $(BUILD)/,src/man.o src/cmd/version.o src/kube/rest/transport.o tests/unit/kube/rest/transport.o)
$(VERSIONED): CPPFLAGS += -DKUBECTL_CONSUL_VERSION='"$(VERSION)"'
$(VERSIONED): $(BUILD)/version

# Files that change only with their TEXT. The flags are those that this file sets: with the caller's CC or CFLAGS among
# them, `sudo make install` would compile everything again.
.PHONY: always
$(BUILD)/version: TEXT := $(VERSION)
$(BUILD)/flags: TEXT := $(STD) $(OPTIMIZE) $(DEFINES) $(TEST_OPTIMIZE) $(TEST_INCLUDES) $(LINK) $(LIBRARIES)
$(BUILD)/version $(BUILD)/flags: always
	$(Q)mkdir -p $(@D)
	$(Q)echo '$(TEXT)' | cmp -s - $@ || echo '$(TEXT)' > $@

-include $(shell find $(BUILD) -name '*.d' 2>/dev/null)

# ------------------------------------------------------------------------------------------- tests
# tests/support (the scripted API server, fixtures) is linked into every suite that wants it. Tests may include the headers
# that lie beside the sources.

SUPPORT       := $(call lib,support)
$(BUILD)/tests/%.o: CPPFLAGS += $(TEST_INCLUDES)
TEST_LIBS     := -lcriterion $(LIBS) -lssl -lcrypto -lpthread

# Test cases run once, so optimizing them takes longer than it saves. The simulation and the scripted servers compute more.
$(foreach kind,unit cli kubectl,$(BUILD)/tests/$(kind)/%.o): OPTIMIZE += $(TEST_OPTIMIZE)

$(patsubst %.c,$(BUILD)/%.o,$(shell find tests/unit tests/cli tests/support -name '*.c')): | deps-test

$(SUPPORT): $(patsubst %.c,$(BUILD)/%.o,$(wildcard tests/support/*.c))
	$(call say,AR,$@)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

define suite
$(BUILD)/suites/$(1): $(patsubst %.c,$(BUILD)/%.o,$(wildcard $(2)/*.c $(2)/*/*.c)) $(3)
	$$(call say,LINK,$$@)
	$(Q)mkdir -p $$(@D)
	$(Q)$$(CC) $$(OPTIMIZE) $$(LINK) $$(LDFLAGS) -o $$@ $$(filter %.o,$$^) $(3) $$(TEST_LIBS)
endef

UNIT          := $(foreach layer,$(LAYERS),$(if $(wildcard tests/unit/$(layer)/*.c tests/unit/$(layer)/*/*.c),$(BUILD)/suites/unit-$(layer)))
$(eval $(call suite,unit-util,tests/unit/util,$(UTIL)))
$(eval $(call suite,unit-kube,tests/unit/kube,$(SUPPORT) $(KUBE)))
$(eval $(call suite,unit-consul,tests/unit/consul,$(SUPPORT) $(CONSUL)))
$(eval $(call suite,unit-cmd,tests/unit/cmd,$(SUPPORT) $(CMD)))
$(BUILD)/suites/unit-cmd: $(BUILD)/tests/unit/consul/sample.o # the snapshots that screens are tried with
$(eval $(call suite,cli,tests/cli,$(SUPPORT) $(CMD)))

unit: $(UNIT)
	$(Q)ONLY='$(ONLY)' tests/run suites $(UNIT)

cli: $(BINARY) $(BUILD)/suites/cli
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) ONLY='$(ONLY)' tests/run suites $(BUILD)/suites/cli

# Writes the blocks of the manual that show what the program prints; `cli` checks them.
.PHONY: screens
screens: $(BINARY) $(BUILD)/suites/cli
	$(Q)RENEW_SCREENS=1 KUBECTL_CONSUL=$(CURDIR)/$(BINARY) ONLY='manual/*' tests/run suites $(BUILD)/suites/cli

# What people paste: every command that the program prints.
.PHONY: printed
printed: $(BINARY)
	$(Q)tests/run printed $(BINARY)

# The same kubeconfigs, flags and environments to every kubectl on this machine and to the plugin. ONLY: a pattern.
$(eval $(call suite,kubectl,tests/kubectl,$(SUPPORT) $(UTIL)))

.PHONY: kubectl-cases
kubectl-cases: $(BINARY) $(BUILD)/suites/kubectl
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) ONLY='$(ONLY)' tests/run kubectl $(BUILD)/suites/kubectl

# Completion through the real kubectls, from both places that the program is installed to.
.PHONY: completion
completion: $(BINARY) $(BUILD)/suites/cli
	+$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) VARIANT=$(VARIANT) CC="$(CC)" tests/run completion $(BUILD)/suites/cli

# No test depends on how fast the machine is: the suites above RUNS times, LANES at a time, beside busy processes.
RUNS          ?= 20
LANES         ?= 1

steady: $(BINARY) $(UNIT) $(BUILD)/suites/cli
	+$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) VARIANT=$(VARIANT) CC="$(CC)" \
		tests/steady $(RUNS) $(LANES) $(BUILD)/suites/cli $(UNIT)

# The simulated cluster: plan and act against random faults. SEED replays one, SEEDS says how many are tried.
SEEDS         ?= 3000

$(BUILD)/sim: $(patsubst %.c,$(BUILD)/%.o,$(wildcard tests/sim/*.c)) $(CONSUL)
	$(call say,LINK,$@)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

sim: $(BUILD)/sim
	$(Q)$(if $(SEED),$< --seed $(SEED) -v,tests/run sim $< $(SEEDS))

# Each way to break a rule that we could think of must be noticed. ONLY: names of tests/sim/mutants.
mutants: $(BUILD)/sim
	$(Q)COMPILE="$(COMPILE)" LINK="$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS)" LIBS="$(LIBS)" tests/run mutants $(BUILD) $(ONLY)

# For targets that call make: all processors and one job more, since tests mostly wait; or the caller's number. What a target
# prints comes whole.
JOBS           = --no-print-directory $(if $(findstring -j,$(MAKEFLAGS)),,-j$(shell expr $$(getconf _NPROCESSORS_ONLN) + 1) $(WHOLE))
WHOLE         := $(if $(filter output-sync,$(.FEATURES)),-Otarget)

# Runs steps, also after a failure, and ends with a line for each: see tests/run. Tests on a cluster mostly wait, so what needs
# no cluster runs beside them. The two sides must not build the same files.
STEPS         := BEGAN=$(shell date +%s) tests/run steps '$(MAKE) --no-print-directory'

# Before a commit. It installs what is missing, and says what this machine cannot run. The cluster is the demo's.
test: export LAB_COMPILE := none
test: deps-test
	+$(Q)REST='The rest: make check (no cluster), make e2e (on one), or make test-all.' \
		$(STEPS) 'cluster & program' 'check-quick & tour'

# Everything, before a release or the end of a large change: all tests on the compiled Kubernetes with the sanitized program,
# mutants of the planner, fuzzing, the release for each platform, and bare roots of Debian.
test-all: export LAB_COMPILE := all
test-all: deps-test
	+$(Q)$(STEPS) check asan 'tour e2e VARIANT=asan E2E_LONG=1 -k & mutants, fuzz, deb-check, dist-check, debian' release-check

# What needs no cluster: the quick part, which `make test` runs with a slice of the simulation, and the rest. Each calls
# another make: this one has asked for the libraries before they were installed.
CHECK_QUICK   := all printed unit cli
CHECK_REST    := kubectl-cases completion sim fuzz-replay krew release-refusals scripts

.PHONY: program check-quick check-rest
program: deps
	$(Q)$(MAKE) $(JOBS) all

check-quick: deps-test
	$(Q)$(MAKE) $(JOBS) -k $(CHECK_QUICK) sim SEEDS=300

check-rest: deps-test
	$(Q)$(MAKE) $(JOBS) -k $(CHECK_REST)

check: deps-test
	$(Q)$(MAKE) $(JOBS) -k $(CHECK_QUICK) $(CHECK_REST)

# The scripts that run tests, install packages, fetch sources and choose a cluster.
.PHONY: scripts debian
scripts:
	$(Q)tests/run script runners tests/runners
	$(Q)tests/run script deps tests/deps-test
	$(Q)tests/run script lab-choices tests/lab/choices-test

# The README's way to install, in bare roots of Debian 12 and 13; in the newer one `make check`, too.
debian:
	$(Q)tests/run script debian-12 tests/debian bookworm
	$(Q)tests/run script debian-13 tests/debian trixie check

# The checker of a release by krew's rules: tests/krew/check MANIFEST ARCHIVE…
krew:
	$(Q)tests/run krew

# The real binary on a real cluster: that of E2E_KUBECONFIG, the lab, or kind. E2E_LONG=1 adds the tests that take minutes;
# FILES chooses some of tests/e2e.
E2E_TOOLS     := $(patsubst tests/e2e/%.c,$(BUILD)/e2e/%,$(wildcard tests/e2e/*.c))

$(BUILD)/e2e/%: $(BUILD)/tests/e2e/%.o $(KUBE)
	$(call say,LINK,$@)
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

e2e: $(BINARY) $(E2E_TOOLS)
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) E2E_BIN=$(CURDIR)/$(BUILD)/e2e E2E_LONG=$(E2E_LONG) tests/run e2e $(FILES)

# The main commands, one after the other on one cluster.
.PHONY: tour cluster
tour: $(BINARY)
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) tests/run tour

# Starts that cluster, if one can run here.
cluster:
	$(Q)tests/run cluster

# The tests under AddressSanitizer and UndefinedBehaviorSanitizer, those on the cluster as well if E2E=1.
asan: deps-test
	$(Q)$(MAKE) $(JOBS) VARIANT=asan SEEDS=300 all unit cli sim fuzz-replay
	$(Q)$(if $(E2E),$(MAKE) --no-print-directory VARIANT=asan e2e)

# ------------------------------------------------------------------------------------------- fuzzing
# One target for each reader of foreign bytes; FUZZ_SECONDS each. The corpora are replayed by `check`.

FUZZ_SECONDS  ?= 10
FUZZERS       := $(patsubst tests/fuzz/%.c,%,$(wildcard tests/fuzz/*.c))

build/fuzz/fuzz-%: build/fuzz/tests/fuzz/%.o $(patsubst %,build/fuzz/lib%.a,consul kube util)
	$(call say,LINK,$@)
	$(Q)clang -fsanitize=fuzzer,address,undefined -o $@ $^ $(LIBS)

$(BUILD)/replay-%: $(BUILD)/tests/fuzz/%.o $(BUILD)/tests/fuzz/replay/main.o $(CONSUL)
	$(call say,LINK,$@)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

fuzz-replay: $(FUZZERS:%=$(BUILD)/replay-%)
	$(Q)tests/run replay $^

fuzz: deps-fuzz
	$(Q)$(MAKE) --no-print-directory VARIANT=fuzz $(FUZZERS:%=build/fuzz/fuzz-%)
	$(Q)tests/run fuzz $(FUZZ_SECONDS) $(FUZZERS:%=build/fuzz/fuzz-%)

# -------------------------------------------------------------------------------- lab, demo, benchmark

lab-up:
	$(Q)tests/lab/lab up

lab-down:
	$(Q)tests/lab/kind down
	$(Q)tests/lab/lab down

demo: program
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) tests/demo

BENCH         := $(patsubst tests/bench/%.c,$(BUILD)/bench/%,$(wildcard tests/bench/*.c))

$(BUILD)/bench/%: $(BUILD)/tests/bench/%.o $(SUPPORT) $(CONSUL)
	$(call say,LINK,$@)
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(TEST_LIBS)

$(BUILD)/bench/health_floor: $(BUILD)/tests/bench/health_floor.o $(CONSUL)
	$(call say,LINK,$@)
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

# The program that users install: that of a release for PLATFORM, which must be this machine's. health_floor, with which it
# is compared, has the same libraries.
STATIC        := build/static-$(PLATFORM)

bench: $(filter-out %/health_floor,$(BENCH))
	$(Q)$(MAKE) --no-print-directory static ALSO=$(STATIC)/bench/health_floor
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(STATIC)/kubectl-consul HEALTH_FLOOR=$(CURDIR)/$(STATIC)/bench/health_floor \
		BENCH_BIN=$(CURDIR)/$(BUILD)/bench tests/bench/run

# How long writes stop during changes: the tests on the cluster that measure it, one at a time, with their limits.
TIMED         ?= $(shell grep -lE '^\s*(measured|check_time) ' tests/e2e/*.sh)

.PHONY: bench-outages
bench-outages: $(BINARY) $(E2E_TOOLS)
	$(Q)KUBECTL_CONSUL=$(CURDIR)/$(BINARY) E2E_BIN=$(CURDIR)/$(BUILD)/e2e E2E_LONG=1 E2E_TIMED=1 E2E_LANES=1 \
		tests/e2e/run $(TIMED)

# ------------------------------------------------------------------------------------------- releases
# Static binaries and what is around them. The scripts are in tests/dist, beside the lab whose cache and way to get
# packages they share: src is only what goes into the program.

# One program for PLATFORM, one of PLATFORMS, that needs no library of its own. ALSO: more targets of that build.
static:
	$(Q)libraries=$$(tests/dist/libraries $(PLATFORM)) && \
		$(MAKE) --no-print-directory VARIANT=static LIBRARIES=$$libraries all $(ALSO)

# build/dist: the archives, their checksums, and plugin.yaml filled in. RELEASE_URL is where they will be.
HOMEPAGE      ?= https://example.com/kubectl-consul
RELEASE_URL   ?= $(HOMEPAGE)/releases/download/v$(VERSION)
DIST          := build/dist

dist: export HOMEPAGE := $(HOMEPAGE)
dist: export RELEASE_URL := $(RELEASE_URL)
dist:
	$(Q)for platform in $(PLATFORMS); do $(MAKE) --no-print-directory static PLATFORM=$$platform || exit 1; done
	$(Q)rm -rf build/release/pages # their date is that of the last commit
	$(Q)$(MAKE) --no-print-directory VARIANT=release man
	$(Q)tests/dist/pack $(VERSION) $(DIST) $(PLATFORMS)
	$(Q)cat $(DIST)/SHA256SUMS

# This machine's archive, installed by the user's own krew.
.PHONY: krew-install
krew-install: export HOMEPAGE := $(HOMEPAGE)
krew-install: export RELEASE_URL := $(RELEASE_URL)
krew-install:
	$(Q)BUILD_WITH="$(MAKE) $(JOBS)" tests/krew/install $(VERSION) $(NATIVE)

# What a release must be; see tests/dist/check.sh.
dist-check: dist build/release/suites/cli
	$(Q)CLI_SUITE=$(CURDIR)/build/release/suites/cli tests/run dist $(VERSION) $(DIST) $(PLATFORMS)

# A package for this machine's Debian, of the dynamic binary, in build/deb: what `make install` installs.
DEB           := build/deb

deb: export HOMEPAGE := $(HOMEPAGE)
deb: export MAINTAINER ?= $(or $(shell git log -1 --format='%an <%ae>' 2>/dev/null),kubectl-consul <root@localhost>)
deb: all
	$(Q)tests/deps packages dpkg-dev
	$(Q)rm -rf $(DEB)/root
	$(Q)$(MAKE) --no-print-directory install DESTDIR=$(CURDIR)/$(DEB)/root PREFIX=/usr >/dev/null
	$(Q)tests/deb/build $(VERSION) $(DEB)/root $(DEB)

deb-check: deb
	$(Q)tests/deb/test $(DEB)/kubectl-consul_$(VERSION)_$$(dpkg --print-architecture).deb

# build/vX.Y.Z: all that a release publishes, for the tag on this commit. See src/manual/release.md.
INDEX_URL     ?= $(HOMEPAGE)-index.git
SIGNING_KEY   ?= $(HOME)/.ssh/id_ed25519

release: export VERSION := $(VERSION)
release: export HOMEPAGE := $(HOMEPAGE)
release: export RELEASE_URL := $(RELEASE_URL)
release: export INDEX_URL := $(INDEX_URL)
release: export SIGNING_KEY := $(SIGNING_KEY)
release: export MAINTAINER = $(shell git for-each-ref --format='%(taggername) %(taggeremail)' refs/tags/$(TAG))
release:
	$(Q)tests/release/ready
	$(Q)tests/release/sources
	$(Q)$(MAKE) $(JOBS) dist
	$(Q)$(MAKE) $(JOBS) deb
	$(Q)tests/release/ready # nobody changed a file meanwhile
	$(Q)tests/release/pack $(TAG)

# What `make release` refuses; release-check also makes a release, and installs it in each way on the cluster.
.PHONY: release-refusals
release-refusals:
	$(Q)tests/run release

release-check:
	$(Q)tests/run release --whole

# ---------------------------------------------------------------------------------------- house-keeping

lint: deps-lint
	$(Q)tests/lint

# What the build needs: installed where we know how, named where we do not. Tests, lint and fuzzing ask for their own.
.PHONY: deps deps-test deps-lint deps-fuzz
deps deps-test deps-lint deps-fuzz:
	$(Q)tests/deps $(patsubst deps-%,%,$(filter deps-%,$@))

# The man pages: kubectl-consul(1) from the same tables as help, and one for each page of the manual. This machine has to run
# what prints them: never a program for another platform.
MAN           := build/$(patsubst static,release,$(VARIANT))/pages
MAN1          := $(MAN)/kubectl-consul.1
MAN7          := $(PAGES:src/manual/%.md=$(MAN)/kubectl-consul-%.7)
MAN_DATE       = $(shell date -u -d "@$${SOURCE_DATE_EPOCH:-$$(git log -1 --format=%ct 2>/dev/null || date +%s)}" +%F 2>/dev/null || date -u +%F)

ifneq ($(PLATFORM),$(NATIVE))
man:
	$(Q)$(MAKE) --no-print-directory VARIANT=release PLATFORM=$(NATIVE) CC=gcc man
else
man: $(MAN1) $(MAN7)
endif

$(BUILD)/man: $(BUILD)/src/man.o $(CMD)
	$(call say,LINK,$@)
	$(Q)$(CC) $(OPTIMIZE) $(LINK) $(LDFLAGS) -o $@ $^ $(LIBS)

$(MAN1) $(MAN7): $(MAN)/kubectl-consul%: $(BUILD)/man
	$(call say,MAN,$@)
	$(Q)mkdir -p $(@D)
	$(Q)$< $(MAN_DATE) $(patsubst -%.7,%,$(filter %.7,$*)) > $@

# What kubectl runs, the link by which it asks for completion, and the man pages.
BINDIR         = $(DESTDIR)$(PREFIX)/bin
MANDIR         = $(DESTDIR)$(PREFIX)/share/man

install: $(BINARY) man
	install -d $(BINDIR) $(MANDIR)/man1 $(MANDIR)/man7
	install -m 0755 $(BINARY) $(BINDIR)/kubectl-consul
	ln -sf kubectl-consul $(BINDIR)/kubectl_complete-consul
	install -m 0644 $(MAN1) $(MANDIR)/man1
	install -m 0644 $(MAN7) $(MANDIR)/man7

uninstall:
	rm -f $(BINDIR)/kubectl-consul $(BINDIR)/kubectl_complete-consul $(MANDIR)/man1/kubectl-consul.1 \
		$(MAN7:$(MAN)/%=$(MANDIR)/man7/%)

compdb:
	$(Q)$(MAKE) --no-print-directory -Bnk V=1 all unit cli | tests/compdb > compile_commands.json

clean:
	rm -rf build compile_commands.json
