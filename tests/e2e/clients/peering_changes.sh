#!/usr/bin/env bash
# Two peered default clusters go through every kind of change, while a client on each side looks up the other side's service.
# East accepts the connection at a node port, and west dials. The arguments select parts, which share the two clusters.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"
# shellcheck source=tests/e2e/support/peering/lib.sh
source "$(dirname "$0")/../support/peering/lib.sh"

declare -A exported=([east]=web [west]=db)

changes() { # SITE ARGUMENT…
	plugin_at "$@" </dev/null
	has_succeeded || { show_last && false; }
}

both_arrive() { health_arrives east web && health_arrives west db; }

# -------------------------------------------------------------------------------------------------- the clients

# Notes how many instances each side finds. A lookup may fail while its own cluster has no leader.
look_up() {
	local site other
	for site in east west; do
		other=$(other_site "$site")
		site_api "$site" GET "health/service/${exported[$other]}?peer=$other" |
			jq -r --arg site "$site" '"\($site) finds \(length)"' >>"$scratch/lookups"
	done
	false
}

start_clients() {
	: >"$scratch/lookups"
	until_true 86400 look_up &
	at_exit "kill $!"
}

have_looked_up() { grep -q east "$scratch/lookups" && grep -q west "$scratch/lookups"; }
always_found() { until_true 120 have_looked_up && lacks 'finds 0' sort -u "$scratch/lookups"; }

check_peering() { # STEP
	check "$1: a change of health arrives on both sides" both_arrive
	check "$1: every response has had the exported instance" always_found
	: >"$scratch/lookups"
}

on_each_site() { # ARGUMENT…
	local site
	for site in east west; do
		check "$site: $* succeeds" changes "$site" "$@" --yes
		check_peering "$site: $*"
	done
}

# ------------------------------------------------------------------------------------------------------ changes

restart() { on_each_site restart; }
rotate_ca() { on_each_site rotate ca --pause=false; }
rotate_tokens() { on_each_site rotate tokens; }

scale() {
	local site replicas
	for site in east west; do
		for replicas in 5 3; do
			check "$site: scale $replicas succeeds" changes "$site" scale "$replicas" --yes
			check_peering "$site: scale $replicas"
		done
	done
}

delete_all_pods() {
	local site
	for site in east west; do
		at "$site"
		given delete_pods consul-0 consul-1 consul-2
		given eventually changes "$site" health
		check_peering "$site: all pods deleted at once"
	done
}

# ----------------------------------------------------------------------------------------------------- restores

# Prints the commands among the last lines of a restore.
steps_of_restore() {
	sed -zE 's/ \\\n +/ /g' <<<"$out" | sed -n '/need the following steps/,/^Then check/s/^   kubectl /kubectl /p'
}

follow_steps() { # COMMANDS
	local commands
	mapfile -t commands <<<"$1"
	for advice in "${commands[@]}"; do follow || return; done
}

# The snapshot has the service as passing, so the other side must see that state again, although no check has changed.
restore_site() { # SITE FILE
	local site=$1 other steps step="$1: restore of $2"
	other=$(other_site "$site")
	given eventually set_service "$site" "${exported[$site]}" warning
	given eventually set_service "$other" "${exported[$other]}" warning
	given eventually imports "$other" "${exported[$site]}" warning
	given eventually imports "$site" "${exported[$other]}" warning
	plugin_at "$site" snapshot restore "$scratch/$site-$2" --yes
	expect_success "$step: the plan names the peer" "exports and imports: $other" "these peers reconnect: $other"
	steps=$(steps_of_restore)
	check "$step: the imported instance is still current" eventually imports "$site" "${exported[$other]}" warning
	check "$step: the printed restart succeeds" follow_steps "$steps"
	check "$step: the peer sees the restored state" eventually imports "$other" "${exported[$site]}" passing
	check_peering "$step"
}

restore() { restore_site east peered.snap && restore_site west peered.snap; }
restore_without_peering() { restore_site east alone.snap && restore_site west alone.snap; }

reports_peering() { at "$1" && reports CON327 'client peer' --context "$1"; } # SITE
has_no_report() { at "$1" && list_findings --context "$1" && lacks_finding CON327; } # SITE

check_reports() { # STEP
	check "$1: west reports CON327" eventually reports_peering west
	check "$1: east reports CON327" eventually reports_peering east
}

check_reports_end() { # STEP
	check_peering "$1"
	check "$1: CON327 ends in east" eventually has_no_report east
	check "$1: CON327 ends in west" eventually has_no_report west
}

# A third cluster first provides a snapshot with another mesh CA, and then becomes a cold standby of west.
other_servers() {
	local standby steps
	new_namespace standby
	standby=$namespace
	must_deploy --replicas 1 --datacenter east --mesh --acls
	given eventually set_service standby web passing
	given succeeds snapshot save "$scratch/standby.snap"
	ours snapshot restore "$scratch/west-peered.snap" --restore-acls --no-undo --yes
	expect_success "a copy's plan names the peering that it does not get" 'are not restored .*: east'
	check 'the copy has no peering' jq -e '. == []' <(site_api standby GET peerings)
	check 'the copy has no imported instance' jq -e '. == []' <(site_api standby GET 'health/service/web?peer=east')
	namespace=$standby drop_namespace

	plugin_at east snapshot restore "$scratch/standby.snap" --restore-acls=false --yes
	expect_success 'the plan says that another mesh CA cuts off the peer' 'Peer west trusts the previous mesh CA'
	steps=$(steps_of_restore)
	check 'the printed commands connect the peer again' follow_steps "$steps"
	check_peering 'east: restore of another mesh CA'

	# This time, the user does not create a new token.
	given changes east snapshot restore "$scratch/east-peered.snap" --restore-acls=false --yes
	given changes east restart --yes
	check_reports 'a rejected CA'
	check 'CON327: the printed command repairs the peering' follow
	check_reports_end 'a rejected CA'
}

# --------------------------------------------------------------------------------------------- a blocked connection

select_pods() { at east && kube patch service consul-peering -p "{\"spec\": {\"selector\": {\"test/blocked\": $1}}}"; } # JSON

# A Service without endpoints stands for a firewall. It does not affect an open connection, so west's leader is replaced.
blocked() {
	given select_pods '"yes"'
	given changes west failover --yes
	check_reports blocked
	given select_pods null
	check_reports_end unblocked
}

# ------------------------------------------------------------------------------------------------------ the set-up

for site in east west; do
	deploy_site "$site" --mesh
	given eventually set_service "$site" "${exported[$site]}" passing
	given changes "$site" snapshot save "$scratch/$site-alone.snap"
done
peer_from east --export web
given follow_printed expose
given changes east client peer --to-context west --to-namespace "$west" --export web
given changes west client peer --to-context east --to-namespace "$east" --export db
for site in east west; do given changes "$site" snapshot save "$scratch/$site-peered.snap"; done
start_clients

[ $# -gt 0 ] || set -- restart scale rotate_ca rotate_tokens restore restore_without_peering delete_all_pods blocked other_servers
for part; do "$part"; done
