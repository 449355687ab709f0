# shellcheck shell=bash
# https://github.com/helm/charts/issues/1404
# Adapted. All three servers start in bootstrap mode (bootstrap-expect 1). They gossip, but each leads a raft of its own.
# shellcheck disable=SC2154,SC2034

cause=CON403
says=(2 'CON403' 'several clusters' 'Two nodes are in bootstrap mode' 'next kubectl consul explain two-clusters')

leads_itself() { [ "$(leader_of "$1")" = "$1" ]; } # POD
all_gossip() { [ "$(members_that_are alive)" = "$(first_servers 3)" ]; }

make_state() {
	apply_bare . -bootstrap-expect=1 -retry-join="consul.$namespace.svc" &&
		until_true 300 all_gossip &&
		until_true 300 on_all leads_itself
}

cure() { remove_foreign && apply_foreign .; }
