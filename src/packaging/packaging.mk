# Static programs, their archives, the Debian package and releases. The Makefile includes this file.

.PHONY: static dist deb release

# What a release is for: each has an archive, and a place in plugin.yaml.
PLATFORMS := linux-amd64 linux-arm64 darwin-amd64 darwin-arm64

# One program for PLATFORM, one of PLATFORMS, with its libraries linked in. ALSO: more targets of that build.
static:
	$(Q)libraries=$$(src/packaging/static/libraries $(PLATFORM)) && \
		$(MAKE) --no-print-directory VARIANT=static LIBRARIES=$$libraries all $(ALSO)

# The https address of the repository, which the release workflow passes. While it is empty, packages name no homepage, and
# `make release` refuses to run.
HOMEPAGE      ?=
# Where the archives will be. krew requires this address even if it installs a local archive.
# GitHub, Gitea and Forgejo all use this URL format.
RELEASE_URL   ?= $(or $(HOMEPAGE),https://unpublished.invalid)/releases/download/v$(VERSION)
export HOMEPAGE RELEASE_URL

# build/dist: the archives, their checksums, and plugin.yaml filled in.
DIST          := build/dist

dist:
	$(Q)for platform in $(PLATFORMS); do $(MAKE) --no-print-directory static PLATFORM=$$platform || exit 1; done
	$(Q)rm -rf build/release/pages # their date is that of the last commit
	$(Q)$(MAKE) --no-print-directory VARIANT=release man
	$(Q)src/packaging/static/pack $(VERSION) $(DIST) $(PLATFORMS)
	$(Q)cat $(DIST)/SHA256SUMS

# This machine's archive, installed by the user's own krew.
.PHONY: krew-install
krew-install:
	$(Q)BUILD_WITH="$(MAKE) $(JOBS)" src/packaging/krew/install $(VERSION) $(NATIVE)

# A package for this machine's Debian, of the dynamic binary, in build/deb: what `make install` installs.
DEB           := build/deb

deb: export MAINTAINER ?= $(or $(shell git log -1 --format='%an <%ae>' 2>/dev/null),kubectl-consul <root@localhost>)
deb: all
	$(Q)src/packaging/deps packages dpkg-dev
	$(Q)rm -rf $(DEB)/root
	$(Q)$(MAKE) --no-print-directory install DESTDIR=$(CURDIR)/$(DEB)/root PREFIX=/usr >/dev/null
	$(Q)src/packaging/deb/build $(VERSION) $(DEB)/root $(DEB)

# build/vX.Y.Z: all that a release publishes, for the tag on this commit. See .github/release.md.
# The release workflow has no secret, and updates the index itself: with an empty SIGNING_KEY, there is no signature and no index.
INDEX_URL     ?= $(HOMEPAGE).git
SIGNING_KEY   ?= $(HOME)/.ssh/id_ed25519

release: export VERSION := $(VERSION)
release: export INDEX_URL := $(INDEX_URL)
release: export SIGNING_KEY := $(SIGNING_KEY)
release: export MAINTAINER = $(shell git for-each-ref --format='%(taggername) %(taggeremail)' refs/tags/$(TAG))
release:
	$(Q)src/packaging/release/ready
	$(Q)src/packaging/release/sources
	$(Q)$(MAKE) --no-print-directory dist-check
	$(Q)$(MAKE) $(JOBS) deb
	$(Q)src/packaging/release/ready # no file has changed meanwhile
	$(Q)src/packaging/release/pack $(TAG)
