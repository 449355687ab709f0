# shellcheck shell=bash
# What the tests of `top` share.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

term_of() { consul_in "$1" info | awk '$1 == "term" { print $3 }'; }
stays() { local now && now=$("${@:2}") && [ "$now" = "$1" ]; } # BEFORE COMMAND…
no_temporary_pods() { prints_nothing kube get jobs,pods -l app.kubernetes.io/component=snapshot -o name; }
fits_the_screen() { [ "$(wc -l <<<"$out")" -le 25 ] && [ "$(wc -L <<<"$out")" -le 80 ]; }

json_has() { # FILTER: the last output matches the schema and the filter
	jq -c 'del(.data.kinds)' <<<"$out"
	[ "$code" = 0 ] && tests/tools/python tests/tools/validate json src/tasks/top/top.schema.json <<<"$out" && jq -e "$1" <<<"$out"
}

# Runs the plugin on a terminal of 80 columns, and keeps what remains on the screen in $out.
on_terminal() {
	code=0 err=''
	out=$(tests/tools/python tests/e2e/support/top/terminal.py "$KUBECTL_CONSUL" "$@" -n "$namespace") || code=$?
	show_last
}
