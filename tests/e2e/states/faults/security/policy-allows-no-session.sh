# shellcheck shell=bash
# https://github.com/hashicorp/consul-esm/issues/107
# Adapted. The policy of an application has a rule for session "" where it needs session_prefix "". No replica may create
# a session, so none takes the lock.
# shellcheck disable=SC2154,SC2034

cause=CON605
says=(0 'CON605 requests from deployment/monitor' 'session:write' 'next kubectl consul health --from')

write_policy() { # create|update RESOURCE
	consul_in consul-0 acl policy "$1" -name monitor -rules "key_prefix \"monitor/\" { policy = \"write\" }
node_prefix \"\" { policy = \"read\" }
$2 \"\" { policy = \"write\" }"
}

run_monitor() { # TOKEN
	run_application monitor 2 "CONSUL_HOST=consul.$namespace.svc" "CONSUL_HTTP_TOKEN=$1" <<-'END'
		put() {
			printf 'PUT /v1/%s HTTP/1.0\r\nX-Consul-Token: %s\r\nContent-Length: %s\r\n\r\n%s' "$1" "$CONSUL_HTTP_TOKEN" "${#2}" "$2" |
				nc -w 5 "$CONSUL_HOST" 8500 | tail -n 1
		}
		while sleep 5; do
			answer=$(put session/create '{"Name": "monitor", "TTL": "30s"}')
			session=$(echo "$answer" | sed -n 's/^{"ID":"\([^"]*\)".*/\1/p')
			[ -n "$session" ] || { echo "no session: $answer"; continue; }
			while put "session/renew/$session" '' | grep -q TTL; do
				echo "leading: $(put "kv/monitor/leader?acquire=$session" "$HOSTNAME")"
				sleep 10
			done
		done
	END
}

make_state() {
	local own
	deploy_ours --no-tls --acls && read_token && write_policy create session &&
		own=$(consul_in consul-0 acl token create -description monitor -policy-name monitor -format json | jq -er .SecretID) &&
		run_monitor "$own" && until_true 120 last_said monitor 'Permission denied'
}

cure() { write_policy update session_prefix && until_true 120 last_said monitor 'leading: true'; }
