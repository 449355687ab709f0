#!/usr/bin/env bash
# Faults from public reports: health gives the right verdict, shows the cause within 24 lines, and is quiet after the cure.
#   states.sh [NAME...]   of states/NAME.sh; all by default, STATES_LANES at the same time (2)
#
# A state's file names its report. "Adapted": the report is not about Kubernetes, or shows the symptom without this exact cause.
# It sets says, the exit code and patterns for the screen as one line (model-labelled), and perhaps options of health. It
# defines make_state, cure, and undo for what it does outside its namespace.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"
the_rest_is_long 'faults from public reports'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's nodes and volumes can be broken"; exit 0; }

states=$(dirname "$0")/states
if [ $# -ne 1 ]; then
	[ $# -gt 0 ] || set -- "$states"/*-*.sh
	basename -a -s .sh "$@" | xargs -P "${STATES_LANES:-2}" -I NAME bash -c 'said=$(bash "$0" "$1" 2>&1); code=$?; echo "$said"; exit $code' "$0" NAME
	exit
fi

says=() options=()
undo() { :; }
# shellcheck source=tests/e2e/states/lib.sh
source "$states/lib.sh"
# shellcheck source=/dev/null
source "$states/$1.sh"

# The lines of findings are wrapped: patterns see them joined. Commands stay whole in a pipe.
shows_it() {
	local pattern screen
	plugin health -n "$namespace" "${options[@]}"
	screen=$(tr -s ' \n' ' ' <<<"$out")
	[ "$code" = "${says[0]}" ] || return 1
	for pattern in "${says[@]:1}"; do grep -qE -- "$pattern" <<<"$screen" || return 1; done
}

# Succeeds unless the state expects a command, and health printed a different command first.
expected_advice_is_first() {
	local pattern
	for pattern in "${says[@]:1}"; do
		[[ $pattern != 'next '* ]] || grep -qE -- "$pattern" <<<"next $(first_advice)" || return 1
	done
}
shows_expected_advice_first() { shows_it && expected_advice_is_first; }

# Runs the command that the state expects. While a pod is starting, a finding about that pod can come first for a moment,
# so this function waits until the expected command comes first.
follow_expected_advice() {
	expected_advice_is_first || until_true 120 shows_expected_advice_first || { show_last && return 1; }
	follow_advice
}

# Of what the state has caused, a recent restart stays for a while.
is_cured() {
	plugin health -n "$namespace" "${options[@]}"
	[ "$code" = 0 ] && ! grep -qE '^(warning|fault) CON(119|13[56]|205|313|322|52[68]|530|60[125-9]|61)' <<<"$out"
}

until_seen() { # NAME FUNCTION
	if until_true 360 "$2"; then ok "$1"; else not_ok "$1" && show_last; fi
}

new_namespace state
trap 'undo >/dev/null 2>&1; finish' EXIT
check "$1: is made" make_state
[ "$failures" -eq 0 ] || exit 1
until_seen "$1: health shows it" shows_it
check "$1: in the first 24 lines" grep -qE '^    (cause|seen|guess)|^[0-9]+ notes?: Some req' <(head -n 24 <<<"$out")
check "$1: the cure" cure
until_seen "$1: health is quiet after that" is_cured
