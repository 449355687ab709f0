# shellcheck shell=bash
# The source packages of Debian 13, security updates included, whichever system builds them: through a private apt
# configuration below $SOURCES_CACHE. apt checks the signatures and the checksums. The system's apt stays as it is.

DIST_DIR=$(cd "${BASH_SOURCE[0]%/*}" && pwd)
TOOL_NAME=dist
# shellcheck source=src/packaging/common.sh
. "$DIST_DIR/../common.sh"

readonly SOURCES_RELEASE=trixie
# Only mimalloc is Debian 12's: not every mirror has the source of Debian 13's, which is another major version.
readonly MIMALLOC_RELEASE=bookworm

DEBIAN_KEYRING=${DEBIAN_KEYRING:-/usr/share/keyrings/debian-archive-keyring.gpg}
DIST_CACHE=${DIST_CACHE:-$CACHE_DIR/dist}
SOURCES_CACHE=$DIST_CACHE/$SOURCES_RELEASE

# How long to wait for another build, which holds $DIST_CACHE/lock.
# shellcheck disable=SC2034
readonly LOCK_SECONDS=1800

# wslay's own source is not on every mirror; aria2 has the same release of it, whole.
readonly SOURCES=(musl mimalloc zlib openssl nghttp2 curl cjson libyaml aria2 bzip2 libzstd xz-utils libarchive)

# The mirror is asked for newer sources when what is there is older than this.
readonly SOURCES_FRESH_MINUTES=1440

sources_apt() { # apt-get|apt-cache COMMAND...
	local dir=$SOURCES_CACHE/apt tool=$1
	shift
	"$tool" -qq -o Dir::Etc::sourcelist="$dir/sources.list" -o Dir::Etc::sourceparts=/dev/null \
		-o Dir::State::lists="$dir/lists" -o Dir::State::status="$dir/status" \
		-o Dir::Cache="$dir/cache" -o APT::Sandbox::User=root "$@"
}

# Fails if one of the lists cannot be read.
sources_setup() {
	local dir=$SOURCES_CACHE/apt main security release
	main=$("$DIST_DIR/mirror") && security=$("$DIST_DIR/mirror" security) || return 1
	mkdir -p "$dir/lists/partial" "$dir/cache/archives/partial"
	: >"$dir/status"
	for release in "$SOURCES_RELEASE" "$MIMALLOC_RELEASE"; do
		printf 'deb-src [signed-by=%s] %s %s main\n' "$DEBIAN_KEYRING" "$main" "$release" \
			"$DEBIAN_KEYRING" "$main" "$release-updates" "$DEBIAN_KEYRING" "$security" "$release-security"
	done >"$dir/sources.list"
	step "reading the lists of source packages"
	sources_apt apt-get -o APT::Update::Error-Mode=any update >&2
}

# What the lists have of a package, the newest version first.
listed_versions() { # NAME
	local release=$SOURCES_RELEASE
	[[ $1 != mimalloc ]] || release=$MIMALLOC_RELEASE
	# NAME | VERSION | ADDRESS SUITE/main Sources
	sources_apt apt-cache -q=0 madison "$1" | awk -v name="$1" -v release="$release" '$1 == name && index($6, release) == 1 { print $3 }' |
		sort -u | sort_versions
}

sort_versions() {
	local version sorted=() i
	while read -r version; do
		for ((i = 0; i < ${#sorted[@]}; i++)); do
			dpkg --compare-versions "$version" lt "${sorted[i]}" || break
		done
		sorted=("${sorted[@]:0:i}" "$version" "${sorted[@]:i}")
	done
	printf '%s\n' "${sorted[@]}"
}

# The newest version that can be had whole: a mirror may list what it has not got (yet, or any more). The version that is
# here is never replaced by an older one.
fetch_newest() { # NAME
	local kept=$SOURCES_CACHE/$1 new=$SOURCES_CACHE/new version
	for version in $(listed_versions "$1"); do
		[[ ! -e $kept/version ]] || dpkg --compare-versions "$version" gt "$(<"$kept/version")" || break
		rm -rf "$new"
		mkdir -p "$new"
		(cd "$new" && sources_apt apt-get source --only-source --download-only "$1=$version" >/dev/null 2>"$new.log") || continue
		echo "$version" >"$new/version"
		rm -rf "$kept"
		mv "$new" "$kept"
		break
	done
	[[ ! -e $kept/version ]] || return 0
	[[ ! -e $new.log ]] || cat "$new.log" >&2
	fail "the mirror does not have the source of $1"
}

sources_are_fresh() {
	[[ -n $(find "$SOURCES_CACHE/complete" -mmin "-$SOURCES_FRESH_MINUTES" 2>/dev/null) ]]
}

# Fetches what is new since the last time into $SOURCES_CACHE/NAME. What is there is good enough offline.
sources_fetch() {
	local name newest kept lacking=
	sources_setup || lacking=$'the lists of the mirror cannot be read, so newer fixes are not known\n'
	[[ -e $SOURCES_CACHE/apt/sources.list ]] || return 1
	for name in "${SOURCES[@]}"; do
		fetch_newest "$name" || return 1
		newest=$(listed_versions "$name" | sed -n 1p) kept=$(<"$SOURCES_CACHE/$name/version")
		! dpkg --compare-versions "$newest" gt "$kept" || lacking+="the mirror lists $name $newest, but has only $kept"$'\n'
	done
	printf %s "$lacking" >"$SOURCES_CACHE/complete"
}

# One line for each reason why the sources of the last fetch may lack a fix.
sources_lacking() { cat "$SOURCES_CACHE/complete"; }

# "NAME PACKAGE VERSION SHA256" lines.
sources_list() {
	local package name
	for package in "${SOURCES[@]}"; do
		name=$package
		[[ $package != aria2 ]] || name=wslay
		echo "$name $package $(<"$SOURCES_CACHE/$package/version")" \
			"$(cat "$SOURCES_CACHE/$package/"*.dsc | sha256sum | cut -d' ' -f1)"
	done
}

# What the lists say of a package's .dsc; "-" when they do not know this version.
source_checksum() { # PACKAGE VERSION
	local sum
	sum=$(sources_apt apt-cache showsrc --only-source "$1" | awk -v version="$2" '
		$1 == "Version:" { found = $2 == version }
		/^[^ ]/ { sums = $1 == "Checksums-Sha256:" }
		found && sums && $3 ~ /[.]dsc$/ { print $1; exit }')
	echo "${sum:--}"
}

# The source as Debian builds it, its patches applied.
sources_unpack() { # NAME DIRECTORY
	dpkg-source -q --no-check -x "$SOURCES_CACHE/$1/"*.dsc "$2" 2>&1
}
