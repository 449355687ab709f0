#!/usr/bin/env bash
# Types the commands of src/manual/tutorial.md on a terminal, in a namespace of this run. Each must succeed, and print the
# lines that the page shows, in their order.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'the tutorial'

namespace=e2e-tutorial-$$
namespaces+=("$namespace")
mkdir "$scratch/bin"
ln -s "$KUBECTL_CONSUL" "$scratch/bin/kubectl-consul"
export PATH=$scratch/bin:$PATH CONSUL_IMAGE=$E2E_IMAGE LC_ALL=C.UTF-8

# On one line, and without what differs from run to run: the leader, addresses and the version.
steady_words() {
	tr -s ' \n' ' ' | sed -E 's/leader consul-[0-9]|consul-[0-9], the leader/LEADER/g; s/[0-9]+(\.[0-9]+){2,3}/NUMBERS/g'
}

prints() { # COMMAND LINE…
	local line rest
	python3 tests/e2e/support/answer.py /dev/null sh -c "stty cols 120 rows 50 && $1" | tee "$scratch/screen" || return
	rest=$(steady_words <"$scratch/screen")
	for line in "${@:2}"; do
		line=$(printf %s "$line" | steady_words)
		[[ $rest == *"$line"* ]] || { echo "missing: $line" && return 1; }
		rest=${rest#*"$line"}
	done
}

# A busy machine may cause an election at any moment: what changes no server is tried again.
follow() { # COMMAND LINE…
	[[ $1 =~ consul\ (health|exec) ]] && until_true 120 prints "$@" || prints "$@"
}

# One file for each command: the command, and the lines below it.
sed "s/tutorial/$namespace/g" src/manual/tutorial.md | awk -v scratch="$scratch" '
	sub(/^    \$ /, "") { file = sprintf("%s/step-%02d", scratch, ++count); print >file; next }
	!/^    / { file = "" }
	file && $1 != "..." { print >file }'

for file in "$scratch"/step-*; do
	mapfile -t step < <(sed 's/^ *//' "$file")
	check "${step[0]//$namespace/tutorial}" follow "${step[@]}"
	[ "$failures" -eq 0 ] || { echo '# skipped after that failure: the rest of the tutorial' && exit 1; }
done
