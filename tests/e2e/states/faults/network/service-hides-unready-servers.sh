# shellcheck shell=bash
# https://github.com/coredns/coredns/issues/4765
# Adapted. The headless Service publishes only ready pods, and a server is ready only with a leader. The servers never
# find each other.
# shellcheck disable=SC2154,SC2034

cause=CON310
says=(2 'CON310 .* so CON402' 'next kubectl patch service')

make_state() {
	apply_foreign '.service.spec.publishNotReadyAddresses = false' &&
		until_true 300 on_all log_has 'Failed to resolve'
}

cure() { apply_foreign .; }
