#!/bin/sh
# works.sh NAME PARTS: in the pod of app.sh, whether all that it does works. PARTS may have "dns" and "mesh".
fail() { echo "$*" && tail -n 2 ./*.log && exit 1; }
cd /tmp || exit
ip=$(hostname -i) host=${CONSUL_HTTP_ADDR#*//} tick=$(date +%s)
consul watch -type checks -service "$1" | tr -d ' \n' | grep -q "\"CheckID\":\"service:$(hostname)\",[^{]*\"passing\"" ||
	fail 'its service has no passing check'
[ -e held ] || fail 'it does not hold its lock'
consul kv put "$1/tick" "$tick" >/dev/null || fail 'it cannot write its key'
timeout 20 sh -c "until grep -q '$(printf %s "$tick" | base64)' watched; do sleep 0.2; done" || fail 'its blocking query has not seen the key'
case $2 in *dns*) nslookup -type=a "$1.service.consul" "${host%:*}:8600" | grep -qw "$ip" || fail 'DNS does not have its address' ;; esac
case $2 in *mesh*) [ "$(timeout 10 wget -qO- http://127.0.0.1:9191)" = "$1" ] || fail 'no connection through the proxy' ;; esac
