#!/usr/bin/env bash
# Checks that the simulation detects bugs. Each patch in tests/sim/mutants breaks one rule of the plugin, and a simulation
# that is built with the patch must report a violation. A patch that does not apply or compile has failed, too.
#
#     mutants.sh BUILD_DIRECTORY [NAME…]      COMPILE, LINK and LIBS in the environment are the Makefile's
#
# The line "Seed: N" of a patch names the seed that is tried first. If that seed does not detect the mutant, the script
# searches for another seed and prints it. With RENEW_SEEDS=1, the script also writes the new seed into the patch.
# The line "Rule: NAME" names a rule that must be among those that the seed violates.
set -euo pipefail
cd "$(dirname "$0")/../.."

build=$1
shift
seeds=${MUTANT_SEEDS:-6000}
objects=$(for source in tests/sim/*.c; do printf '%s ' "$build/${source%.c}.o"; done)
archives="$build/libtasks.a $build/libconsul.a $build/libkube.a $build/libutil.a"

# A mutant usually runs one seed, so optimization and debug information would take longer than the run.
quick_compile='-O0 -U_FORTIFY_SOURCE -g0 -w'
quick_link=-Wl,-S
! command -v ld.gold >/dev/null || quick_link+=' -fuse-ld=gold'

# Builds PLACE/sim.
build_mutant() { # PATCH PLACE
	local patch=$1 place=$2 file changed
	mapfile -t changed < <(sed -n 's,^+++ b/\([^[:space:]]*\).*,\1,p' "$patch")
	cp --parents "${changed[@]}" "$place"
	if ! patch -s -d "$place" -p1 <"$patch" >"$place/log" 2>&1; then
		echo "$patch does not apply:" && cat "$place/log"
		return 1
	fi
	for file in "${changed[@]}"; do
		# shellcheck disable=SC2086 # several words
		if ! $COMPILE $quick_compile -I"${file%/*}" -c -o "$place/$(basename "$file" .c).o" "$place/$file" >"$place/log" 2>&1; then
			echo "$patch does not compile:" && cat "$place/log"
			return 1
		fi
	done
	# The linker takes from the archives only what the mutated objects do not define.
	# shellcheck disable=SC2086 # several words
	$LINK $quick_link -o "$place/sim" $objects "$place"/*.o $archives ${LIBS:-}
}

# Prints the options that select the stories for a mutant. These goals are rare in other stories.
stories_for() { # NAME
	case $1 in
	deploy-* | replace-* | sealed-* | recovery-* | year-* | chart-* | matrix-* | operator-* | damage-*) echo "--first ${1%%-*}" ;;
	volumes-*) echo --first deploy ;;
	renewal-*) echo --first renewal ;;
	plain-year-*) echo --first plain-year ;;
	catalog-*) echo --catalog ;;
	esac
}

# The limit on CPU time ends a mutant that loops forever.
run_seed() ( # SIM SEED OPTION…
	ulimit -t 60
	"$1" "${@:3}" --seed "$2"
)

# Prints the seed of the first violation.
violating_seed() { sed -n "/seed [0-9]*: VIOLATION${2:+ of rule $2}/ { s/.*seed \([0-9]*\): VIOLATION.*/\1/p; q; }" "$1"; } # LOG RULE

# Below the description, which is the first line.
store_seed() { sed -i -e "1a Seed: $2" -e '/^Seed: /d' "$1"; } # PATCH SEED

# Prints what went wrong, or the new seed.
try() { # NAME
	local patch=tests/sim/mutants/$1.patch place=$build/mutants/$1 stories known rule seed=''
	rm -rf "$place"
	mkdir -p "$place"
	build_mutant "$patch" "$place" || return 1
	read -ra stories < <(stories_for "$1")
	known=$(sed -n 's/^Seed: //p' "$patch")
	rule=$(sed -n 's/^Rule: //p' "$patch")
	if [ -n "$known" ] && ! run_seed "$place/sim" "$known" "${stories[@]}" >"$place/log" 2>&1; then
		seed=$(violating_seed "$place/log" "$rule")
	fi
	if [ -z "$seed" ]; then
		if "$place/sim" "${stories[@]}" --seeds "$seeds" --stop >"$place/log" 2>&1; then
			echo "$patch is not noticed in $seeds seeds"
			return 1
		fi
		seed=$(violating_seed "$place/log" "$rule")
	fi
	if [ -z "$seed" ]; then
		echo "$patch violates no rule${rule:+ named $rule}, and fails:" && tail -n 3 "$place/log"
		return 1
	fi
	if ! run_seed "$build/sim" "$seed" "${stories[@]}" >"$place/unchanged.log" 2>&1; then
		echo "$patch is not noticed, because seed $seed also fails without the patch:"
		echo "    $build/sim ${stories[*]} --seed $seed -v"
		return 1
	fi
	if [ "$seed" != "$known" ] && [ -n "${RENEW_SEEDS:-}" ]; then
		store_seed "$patch" "$seed" || return 1
		echo "$patch: stored seed $seed"
	elif [ "$seed" != "$known" ]; then
		echo "$patch: a search found seed $seed. To store all new seeds: make mutants RENEW_SEEDS=1"
	fi
	[ -z "${VERBOSE:-}" ] || echo "$1: $(grep -m 1 VIOLATION "$place/log")"
	rm -rf "$place"
}
export build seeds objects archives quick_compile quick_link
export -f build_mutant stories_for run_seed violating_seed store_seed try

names=("$@")
[ $# -gt 0 ] || mapfile -t names < <(basename -s .patch tests/sim/mutants/*.patch)
status=0
failed=$(printf '%s\n' "${names[@]}" | xargs -P "$(nproc)" -I '{}' bash -c 'try {} >&2 || echo {}') || status=1
bad=$(printf '%s' "$failed" | grep -c . || true)
echo "mutants: ${#names[@]} tried, $bad not noticed"
[ "$bad" -eq 0 ] && exit "$status"
exit 1
