# kubectl-consul. `make` builds, `make test` shows that it works, `make demo` lets you try it; `make help` lists more.
#
#   variables   VARIANT=release|debug|asan|fuzz|static  PLATFORM=linux-amd64|… (static)  CC=gcc|clang  V=1  WERROR=1  PREFIX DESTDIR
#   objects     build/<variant>/…, so that variants live side by side
#   included    src/packaging/packaging.mk (archives, packages, releases), tests/tests.mk (tests, lint, the lab)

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

.DEFAULT_GOAL := default
.DELETE_ON_ERROR:
.SUFFIXES:
.PHONY: default all program man install uninstall clean

define HELP
Build
  make              the program: build/release/kubectl-consul
  make deps         install the libraries that it needs
  make install      install it with its man pages; PREFIX=/usr/local
  make demo         start Kubernetes on this machine, and deploy Consul in it
  make lab-down     stop that cluster, and delete its data
Test
  make test         before a commit: the quick tests, and a short tour
  make tour         the main commands on a cluster; may compile Kubernetes
  make unit, cli    one kind of them; ONLY='scale/*' chooses tests
  make check        all tests that need no cluster
  make e2e          tests on a cluster; FILES=scale, E2E_LONG=1
  make lint         format, clang-tidy, cppcheck, shellcheck, layers
  make asan         tests with AddressSanitizer and UBSan
  make sim          plans against random faults; SEEDS=3000, or one: SEED=7
  make screens      regenerate the manual's output and the README's picture
  make record       record fault states on a cluster again; STATES=dns-silent
  make bench        measure speed and memory; needs an idle machine
  make test-NAME    one group of long tests; see tests/tools/groups.txt
  make test-all     every group, resumed; before a release, add FRESH=1
Package
  make krew-install build an archive, and install it with your krew
  make deb          a Debian package, in build/deb
  make release      all that a release publishes
More: .github/development.md
endef

.PHONY: help
help: export HELP := $(HELP)
help:
	@echo "$$HELP"

# ------------------------------------------------------------------------------------------- flags

# What differs on macOS: another linker, dlopen in the C library, and Homebrew's libraries beside the system's.
ifeq ($(shell uname -s),Darwin)
BREW          := $(shell brew --prefix)
# The plugin shares parsed certificates with libcurl, so it uses the OpenSSL that Homebrew's curl depends on.
CURL_OPENSSL  := $(lastword openssl $(filter openssl@%,$(shell brew deps --direct curl)))
KEGS          := $(foreach keg,$(CURL_OPENSSL) curl zlib libarchive,$(BREW)/opt/$(keg)/lib)
PKG_CONFIG    := PKG_CONFIG_PATH=$(subst $() ,:,$(KEGS:%=%/pkgconfig)) pkg-config
SYSTEM_CFLAGS := -I$(BREW)/include
SYSTEM_LIBS   := -L$(BREW)/lib -liconv
SYSTEM_HARDEN :=
LINK_ALL      := -Wl,-dead_strip_dylibs $(KEGS:%=-Wl,-rpath,%)
LINK_RELEASE  := $(LINK_ALL)
else
PKG_CONFIG    := pkg-config
SYSTEM_CFLAGS :=
SYSTEM_LIBS   := -ldl -lpthread
SYSTEM_HARDEN := -fstack-clash-protection
LINK_ALL      := -Wl,--as-needed
LINK_RELEASE  := -pie -Wl,-z,relro,-z,now $(LINK_ALL)
endif

PACKAGES      := libcurl libcjson yaml-0.1 openssl zlib libarchive
PKG_CFLAGS    := $(shell $(PKG_CONFIG) --cflags $(PACKAGES) 2>/dev/null) $(SYSTEM_CFLAGS)
LIBS          := $(shell $(PKG_CONFIG) --libs libcjson yaml-0.1 libcrypto zlib 2>/dev/null) $(SYSTEM_LIBS) -lwslay -lm

WARNINGS      := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wformat=2 -Wstrict-prototypes \
                 -Wmissing-prototypes -Wwrite-strings -Wcast-qual -Wpointer-arith -Wundef -Wvla -Wswitch-enum \
                 -Wimplicit-fallthrough -Wnull-dereference -fno-common
HARDENING     := -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fstack-protector-strong $(SYSTEM_HARDEN) -fPIE
DEFINES       := -Iinclude -I$(BUILD)/include -D_GNU_SOURCE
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
# `make static` comes here, with the directory that src/packaging/static/libraries has made: its compiler, headers, libraries.
ifndef LIBRARIES
$(error VARIANT=static is for `make static`, which knows where the libraries are)
endif
override CC   := $(LIBRARIES)/bin/cc
override AR   := $(LIBRARIES)/bin/ar
PKG_CFLAGS    := -DKUBECTL_CONSUL_STATIC -DCURL_STATICLIB -DNGHTTP2_STATICLIB
LIBS          := -lcurl -lnghttp2 -lssl -lcrypto -lcjson -lyaml -lwslay -larchive -llzma -lzstd -lbz2 -lz -lm
OPTIMIZE      := -O2 $(HARDENING) -g0 -ffunction-sections -fdata-sections
ifneq ($(filter darwin-%,$(PLATFORM)),)
OPTIMIZE      := $(filter-out $(SYSTEM_HARDEN),$(OPTIMIZE))
LIBS          += -liconv
LINK          := -Wl,-dead_strip -Wl,-S
else
# Nothing unwinds the stack, and the program has no symbols for a debugger. For arm64 gcc needs both flags.
OPTIMIZE      += -fno-asynchronous-unwind-tables -fno-unwind-tables
LIBS          += -lmimalloc
LINK           = -Wl,-z,relro,-z,now,-z,noexecstack -Wl,--gc-sections -Wl,--build-id=none -s -Wl,-Map=$@.map
# Packed relocations take half a megabyte less. The linker of Debian 12 has them only for amd64.
LINK          += $(if $(filter linux-amd64,$(PLATFORM)),-z pack-relative-relocs)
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

LAYERS        := util kube consul tasks cmd
objects        = $(patsubst %.c,$(BUILD)/%.o,$(wildcard src/$(1)/*.c src/$(1)/*/*.c src/$(1)/*/*/*.c))
BINARY        := $(BUILD)/kubectl-consul
lib            = $(BUILD)/lib$(1).a
UTIL          := $(call lib,util)
KUBE          := $(call lib,kube) $(UTIL)
CONSUL        := $(call lib,consul) $(KUBE)
TASKS         := $(call lib,tasks) $(CONSUL)
CMD           := $(call lib,cmd) $(TASKS)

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

$(BUILD)/manual.c: src/manual src/manual/compress $(PAGES)
	$(call say,PAGES,$@)
	$(Q)mkdir -p $(@D)
	$(Q)src/manual/compress $(PAGES) > $@

# What `client` prints.
CLIENT_TEXTS  := $(sort $(wildcard src/cmd/client/texts/*))

$(BUILD)/client_texts.c: src/cmd/client/texts src/cmd/client/texts.awk $(CLIENT_TEXTS)
	$(call say,PAGES,$@)
	$(Q)mkdir -p $(@D)
	$(Q)awk -f src/cmd/client/texts.awk $(CLIENT_TEXTS) > $@

# What the pods for snapshots run.
POD_SCRIPTS   := $(sort $(wildcard src/consul/manifest/scripts/*.sh))

$(BUILD)/scripts.c: src/consul/manifest/scripts.awk $(POD_SCRIPTS)
	$(call say,PAGES,$@)
	$(Q)mkdir -p $(@D)
	$(Q)awk -f $^ > $@

# The texts of findings, cures, words and commands, as tables.
REFERENCE     := $(addprefix $(BUILD)/reference/,findings cures glossary commands)
ID_HEADERS    := $(addprefix $(BUILD)/include/,finding_ids.h cure_ids.h)

$(REFERENCE:%=%.c): $(BUILD)/reference/%.c: $(wildcard src/manual/reference/*.md) src/manual/entries.awk
	$(call say,PAGES,$@)
	$(Q)mkdir -p $(@D)
	$(Q)awk -v table=$* -f src/manual/entries.awk src/manual/reference/$(*:cures=findings).md > $@

# The findings and the cures as enums. A header changes only with its content, and is there before any object is compiled.
$(ID_HEADERS): $(BUILD)/include/%_ids.h: always
	$(Q)mkdir -p $(@D)
	$(Q)ids=$$(awk -v table=$*s -v ids=1 -f src/manual/entries.awk src/manual/reference/findings.md) && \
		{ echo "$$ids" | cmp -s - $@ || echo "$$ids" > $@; }
$(BUILD)/flags: | $(ID_HEADERS)

$(BUILD)/manual.o $(BUILD)/client_texts.o $(BUILD)/scripts.o $(REFERENCE:%=%.o): %.o: %.c $(BUILD)/flags
	$(call say,CC,$<)
	$(Q)$(COMPILE) -c -o $@ $<

$(call lib,consul): $(addprefix $(BUILD)/reference/,findings.o cures.o glossary.o) $(BUILD)/scripts.o
$(call lib,cmd): $(BUILD)/reference/commands.o $(BUILD)/manual.o $(BUILD)/client_texts.o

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

# -------------------------------------------------------------------------------------- installing

# What the build needs: installed where we know how, named where we do not. Tests, lint and fuzzing ask for their own.
# sudo runs only if the user has named one of these targets.
.PHONY: deps deps-test deps-lint deps-fuzz
deps deps-test deps-lint deps-fuzz:
	$(Q)src/packaging/deps $(if $(filter $@,$(MAKECMDGOALS)),,--implied) $(patsubst deps-%,%,$(filter deps-%,$@))

# For targets that call make: all processors and one job more, since tests mostly wait; or the caller's number. What a target
# prints comes whole.
JOBS           = --no-print-directory $(if $(findstring -j,$(MAKEFLAGS)),,-j$(shell expr $$(getconf _NPROCESSORS_ONLN) + 1) $(WHOLE))
WHOLE         := $(if $(filter output-sync,$(.FEATURES)),-Otarget)

# The program, after what it needs. Another make builds it: this one has asked for the libraries before they were installed.
program: deps
	$(Q)$(MAKE) $(JOBS) all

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

clean:
	rm -rf build compile_commands.json

include src/packaging/packaging.mk
include tests/tests.mk
