# shellcheck shell=bash
# https://github.com/traefik/traefik/issues/1325
# Adapted. A proxy keeps all its certificates in one key. The value has grown beyond 512 KiB, and every write gets 413.
# shellcheck disable=SC2154,SC2034

cause=CON605
says=(0 'CON605 requests from deployment/proxy fail about [0-9]+ times a minute: PUT /v1/kv' 'too large'
	'next kubectl consul health --from')

# The body follows the head after a pause, so that an early refusal is read before the connection is reset.
run_proxy() {
	run_application proxy 1 "CONSUL_HOST=consul.$namespace.svc" ENCODER=base64 <<-'END'
		head -c 360000 /dev/urandom >/tmp/certificates
		while :; do
			$ENCODER </tmp/certificates >/tmp/value
			status=$({
				printf 'PUT /v1/kv/proxy/acme/account HTTP/1.0\r\nContent-Length: %s\r\n\r\n' "$(wc -c </tmp/value)"
				sleep 2
				cat /tmp/value
			} 2>/dev/null | nc -w 5 "$CONSUL_HOST" 8500 2>/dev/null | sed -n '1p; $p' | tr -s '\r\n' ' ')
			echo "saving the account: $status"
			[ "$(wc -c </tmp/certificates)" -ge 400000 ] || head -c 20000 /dev/urandom >>/tmp/certificates
			sleep 2
		done
	END
}

make_state() { deploy_ours --no-tls && run_proxy && until_true 120 last_said proxy ' 413 '; }

cure() {
	kube set env deployment/proxy ENCODER=gzip && kube rollout status deployment/proxy --timeout 2m &&
		until_true 120 last_said proxy ' 200 '
}
