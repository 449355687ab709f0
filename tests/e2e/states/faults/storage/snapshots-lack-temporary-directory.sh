# shellcheck shell=bash
# No report. The server has a read-only root file system, and responds to every request for a snapshot with status 500.
# shellcheck disable=SC2154,SC2034

cause=CON605
says=(0 'is not on a volume, and the container has readOnlyRootFilesystem' 'requests from deployment/backup'
	'next kubectl set env statefulset/consul .*TMPDIR=/consul/data')

make_state() {
	apply_single 'container.securityContext.readOnlyRootFilesystem = true' &&
		run_application backup 1 CONSUL_HTTP_ADDR=consul:8500 <<<'while sleep 4; do consul snapshot save /tmp/backup; done'
}

blames_the_server() {
	local out
	plugin health -n "$namespace" --deep
	[[ $out == *'requests from deployment/backup'* ]] || return
	plugin health -n "$namespace" --from deployment/backup
	[[ $out == 'FAILED '*': servers failed'*readOnlyRootFilesystem*TMPDIR=* ]]
}

cure() { until_true 120 blames_the_server && follow_advice && until_true 300 last_said backup 'Saved and verified'; }
