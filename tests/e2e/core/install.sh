#!/usr/bin/env bash
# The plugin through every real kubectl, installed in each way, outside of these sources: deploy, health, exit codes, help,
# errors, plugin list, completion. By default it is KUBECTL_CONSUL, installed as krew does it, and by `make install`.
#
#   E2E_INDEX   the git address of a krew index: krew itself installs the plugin from there
#   E2E_DIST    a directory with the files of that release: its archive and its Debian package are installed, too
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

[ -n "${E2E_INDEX:-}" ] || the_rest_is_long 'the ways to install the plugin'

new_namespace install
mkdir "$scratch/home"
machine=$(uname -m)
machine=${machine/x86_64/amd64} machine=${machine/aarch64/arm64}

# -------------------------------------------------------------------------------------------- the layouts

# A release of the program that is tested, for this machine only.
pack_release() {
	local version name
	version=$("$KUBECTL_CONSUL" version -o json | sed -n 's/.*"gitVersion": *"\([^"]*\)".*/\1/p')
	name=kubectl-consul-$version-linux-$machine.tar.gz
	mkdir -p "$scratch/stage" "$scratch/release"
	install -m 0755 "$KUBECTL_CONSUL" "$scratch/stage/kubectl-consul"
	install -m 0644 LICENSE "$scratch/stage/LICENSE"
	tar -C "$scratch/stage" --owner=0 --group=0 -czf "$scratch/release/$name" kubectl-consul LICENSE
	cat >"$scratch/release/plugin.yaml" <<-TXT
		apiVersion: krew.googlecontainertools.github.com/v1alpha2
		kind: Plugin
		metadata: {name: consul}
		spec:
		  version: $version
		  homepage: https://example.com
		  shortDescription: Run Consul servers and trust their quorum
		  description: A release of the program that is being tested.
		  platforms:
		  - selector: {matchLabels: {os: linux, arch: $machine}}
		    uri: https://example.com/$version/$name
		    sha256: $(sha256sum <"$scratch/release/$name" | cut -d ' ' -f 1)
		    bin: kubectl-consul
	TXT
}

install_as_krew() {
	local release=$scratch/release
	pack_release
	tests/tools/python src/packaging/krew/check "$release/plugin.yaml" "$release"/*.tar.gz &&
		tests/tools/python src/packaging/krew/check --install "$scratch/home/.krew" "$release/plugin.yaml" "$release"/*.tar.gz
}

# krew must not look for another index, or for a newer krew. Nor may it lie where it installs: it takes that for the layout of
# an old krew.
install_by_krew() {
	local krew
	export KREW_NO_UPGRADE_CHECK=1 KREW_DEFAULT_INDEX_URI=$E2E_INDEX
	krew=$(tests/packaging/krew/program) && mkdir "$scratch/krew" && ln -s "$krew" "$scratch/krew/kubectl-krew"
	deadline=300 through krew index add consul "$E2E_INDEX"
	expect 'krew adds the index' 0
	deadline=300 through krew install consul/consul
	expect 'krew installs the plugin, and names the next command' 0 'Installed plugin: consul' \
		'kubectl consul completion install'
}

install_archive() {
	mkdir "$scratch/archive" && tar -C "$scratch/archive" -xzf "$E2E_DIST"/kubectl-consul-v*-linux-"$machine".tar.gz kubectl-consul
}

# Below a directory, with a database of its own: the system's packages stay as they are. apt only says what it would install.
install_package() {
	local package database=$scratch/package/var/lib/dpkg
	package=$(realpath "$E2E_DIST"/*.deb)
	mkdir -p "$database/info" "$database/updates" && : >"$database/status"
	apt-get -s install "$package" &&
		dpkg --root="$scratch/package" --log=/dev/null --force-not-root --force-depends -i "$package"
}

# -o: the program that is tested is installed as it is.
install_make() { make -s -o "$KUBECTL_CONSUL" install BINARY="$KUBECTL_CONSUL" DESTDIR="$scratch/root" PREFIX=/usr; }

# -------------------------------------------------------------------------------------------- one kubectl

# As in plugin(), but the user has only this layout, the system's programs, and a home of their own.
through() { # ARGUMENT…: of $kubectl, with $bin on PATH; $deadline in seconds
	code=0
	HOME=$scratch/home PATH=$bin:$scratch/krew:/usr/bin timeout "${deadline:-60}" env -C "$scratch/home" "$kubectl" "$@" \
		>"$scratch/out" 2>"$scratch/err" || code=$?
	out=$(<"$scratch/out")
	err=$(<"$scratch/err")
}

lists_it_without_warning() { show_last; [ "$code" = 0 ] && grep -qxF "$bin/kubectl-consul" <<<"$out" &&
	! grep -qi 'warning.*kubectl-consul\|kubectl-consul.*overshadowed' <<<"$out$err"; }
names_itself_as_typed() { show_last; [ "$code" = 0 ] && ! grep -E 'kubectl-consul( |$)' <<<"$out"; }

check_kubectl() { # LAYOUT VERSION
	local where="kubectl $2, $1"
	through consul health -n "$namespace"
	expect "$where: health" 0 '^HEALTHY .*1/1 voters'
	through consul health -n "no-such-namespace-$$" -o nagios
	expect "$where: exit codes of the plugin's own are passed on" 3 '^CONSUL UNKNOWN'
	through consul --help
	expect "$where: help" 0 'Usage:' '^  kubectl consul '
	check "$where: help has the name that was typed" names_itself_as_typed
	through consul helth
	expect "$where: an unknown command" 1 'unknown command "helth" for "kubectl consul"' 'health'
	through consul health --bogus
	expect "$where: an unknown flag" 1 'unknown flag: --bogus' "See 'kubectl consul health --help' for usage"
	through -n "$namespace" consul health
	expect "$where: flags before the plugin's name are refused by kubectl" 1 'flags cannot be placed before plugin name'
	through plugin list
	check "$where: plugin list has it, and nothing to complain of" lists_it_without_warning
}

check_completion() { # LAYOUT VERSION
	local where="kubectl $2, $1"
	through __complete consul he
	expect "$where: completes subcommands" 0 '^health' '^:4$'
	check "$where: completes namespaces" offers "^$namespace" health --namespace "${namespace%-*}"
	check "$where: completes sizes, and says what they tolerate" \
		offers '^3.*tolerates 1 failure' scale -n "$namespace" ''
}
# Asking the cluster takes 0.8 s at most: a busy machine may have nothing to offer in time.
has_offered() { through __complete consul "${@:2}" && grep -E "$1" <<<"$out"; } # PATTERN WORD…
offers() { until_true 60 has_offered "$@" || { show_last; return 1; }; }

completes() { [ "$(printf '1.26\n%s\n' "$1" | sort -V | sed -n 1p)" = 1.26 ]; } # VERSION: from 1.26 on

# The first layout makes the cluster, the others find it as they would have made it.
check_deploy() { # LAYOUT
	deadline=360 through consul deploy -n "$namespace" --replicas 1 --image "$E2E_IMAGE" --storage-size 1Gi
	expect "$1: deploy" 0 '^HEALTHY .*1/1 voters'
}

check_layout() { # LAYOUT BIN
	local version kubectl
	bin=$2
	read -r _ kubectl <<<"$kubectls"
	check_deploy "$1"
	while read -r version kubectl; do
		check_kubectl "$1" "$version"
		if completes "$version"; then check_completion "$1" "$version"; fi
	done <<<"$kubectls"
}

kubectls=$(tests/tools/kubectls) || { not_ok 'there is a kubectl'; exit 1; }

bin=$scratch/home/.krew/bin
read -r _ kubectl <<<"$kubectls"
if [ -n "${E2E_INDEX:-}" ]; then install_by_krew; else check 'krew takes the release' install_as_krew; fi
# krew links the program only, so completion is for the user to install.
through __complete consul he
check 'krew: no completion before it is installed' [ "$(grep -c '^health' <<<"$out")" = 0 ]
through consul completion install
expect 'krew: completion install' 0
check 'krew: it is a link beside the one to the program' test -x "$bin/kubectl_complete-consul"
check_layout krew "$bin"
through consul completion uninstall
expect 'krew: completion uninstall' 0
check 'krew: the link is gone' [ ! -e "$bin/kubectl_complete-consul" ]

if [ -n "${E2E_DIST:-}" ]; then
	kubectls=$(head -n 1 <<<"$kubectls") # krew's layout was tried with all of them
	check 'the archive is unpacked' install_archive
	bin=$scratch/archive
	through consul completion install
	expect 'archive: completion install' 0
	check_layout archive "$bin"
	check 'apt and dpkg take the Debian package' install_package
	check_layout 'Debian package' "$scratch/package/usr/bin"
else
	check 'make install' install_make
	check_layout 'make install' "$scratch/root/usr/bin"
fi
