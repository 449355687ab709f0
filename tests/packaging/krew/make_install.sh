#!/usr/bin/env bash
# `make krew-install` with the real krew. For tests/e2e/run, by way of `make release-check`: it builds too much to run beside
# other tests. tests/e2e/core/install.sh deploys a cluster with the static program.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../../e2e/lib.sh"

export KREW_ROOT=$scratch/krew
unset MAKEFLAGS MFLAGS MAKELEVEL
installed=$KREW_ROOT/bin/kubectl-consul
mkdir "$scratch/bin" "$scratch/home"
ln -s "$(command -v kubectl)" "$scratch/bin/kubectl"
krew=$(tests/packaging/krew/program) || exit 1
PATH=$scratch/bin:$KREW_ROOT/bin:/usr/bin:/bin

krew_install() { KUBECTL_CONSUL='make' plugin -s krew-install; out=$(grep -v '^  CC ' <<<"$out"); }
outside() { KUBECTL_CONSUL='env' plugin -C "$scratch/home" kubectl consul "$@"; }

krew_install
expect 'without krew it says so' 2 'install krew .*, or use "make install"'

ln -s "$krew" "$scratch/bin/kubectl-krew"
git init -q "$KREW_ROOT/index/default" # as after `krew update`, without the network
krew_install
expect 'make krew-install' 0 'Installed plugin: consul' 'kubectl consul completion install'
check 'it is the static program' cmp "$installed" build/static-linux-"$(dpkg --print-architecture)"/kubectl-consul
check 'its licences are beside it' test -s "$(dirname "$(readlink -f "$installed")")/licences/openssl"
outside version
expect 'kubectl runs it outside these sources' 0 '^kubectl.consul.* v[0-9]'

# As on a system that is not Debian.
ln -s /bin/false "$scratch/bin/apt-get"
krew_install
expect 'without the sources of Debian' 0 'Installed plugin: consul'
check 'the program of make has replaced the other' cmp "$installed" build/release/kubectl-consul

ln -s /bin/true "$scratch/bin/kubectl-consul"
krew_install
expect 'another kubectl-consul is earlier on PATH' 2 "kubectl runs $scratch/bin/kubectl-consul"
