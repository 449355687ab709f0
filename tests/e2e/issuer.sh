#!/usr/bin/env bash
# Another tool renews the servers' certificate. The API server checks the Certificate against cert-manager's published
# CustomResourceDefinition; cert-manager itself does not run: openssl issues what the Certificate asks for.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

the_rest_is_long 'certificates of another issuer'
# shellcheck source=tests/e2e/unattended/lib.sh
source "$(dirname "$0")/unattended/lib.sh"

definition=$(tests/e2e/client/get certificate-definition) || exit 1
kubectl apply --server-side -f "$definition" >/dev/null &&
	kubectl wait --for condition=Established crd/certificates.cert-manager.io --timeout 5m >/dev/null || exit 1

new_key() { # NAME SUBJECT DAYS [OPTION…]
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$2" -days "$3" \
		-keyout "$scratch/$1.key" -out "$scratch/$1.crt" "${@:4}" 2>/dev/null
}
new_key root Root 999
new_key issuer Intermediate 900 -CA "$scratch/root.crt" -CAkey "$scratch/root.key"

# Writes the Secret as cert-manager does, with the intermediate after the certificate. FILTER changes what is asked for.
issue() { # DAYS [FILTER]
	local spec
	spec=$(kube get certificate consul -o json | jq ".spec | ${2:-.}") || return
	new_key tls "$(jq -r .commonName <<<"$spec")" "$1" -CA "$scratch/issuer.crt" -CAkey "$scratch/issuer.key" \
		-addext basicConstraints=CA:FALSE \
		-addext "$(jq -r '"subjectAltName=" + ([(.dnsNames[] | "DNS:" + .), (.ipAddresses[] | "IP:" + .)] | join(","))' <<<"$spec")" \
		-addext "$(jq -r '"extendedKeyUsage=" + ([.usages[] | select(endswith(" auth")) | sub(" auth"; "Auth")] | join(","))' <<<"$spec")" &&
		cat "$scratch/issuer.crt" >>"$scratch/tls.crt" && store "$(jq -r .secretName <<<"$spec")"
}
store() { # SECRET
	kube create secret generic "$1" --type kubernetes.io/tls --from-file "$scratch/tls.crt,$scratch/tls.key,ca.crt=$scratch/root.crt" \
		--dry-run=client -o json | jq '.metadata.annotations["cert-manager.io/certificate-name"] = "consul"' |
		kube apply --server-side --force-conflicts --field-manager cert-manager-certificates-issuing -f -
}
issue_when_asked() { until_true 600 kube get certificate consul && issue 20; }
is_renewed() { issue "$1" && until_true 600 on_all presents consul-issued-tls; } # DAYS
has_finding() { plugin health -n "$namespace" -o json && jq -r '.findings[].code' <<<"$out" | grep "$1"; }
has_no_warning() { plugin health -n "$namespace" && [ "$code" = 0 ] && ! grep -A3 -E '^warning CON(5[123]|136)' <<<"$out"; }

new_locked_namespace issuer
write_file $'certificateIssuer: {name: company, kind: ClusterIssuer}\ncertificateNames: [consul.example.org, 203.0.113.7]'
check 'an administrator grants the printed Role' grant_printed_role
check 'the Certificate has only what the published types allow' kube apply --dry-run=server --validate=strict \
	-f <("$KUBECTL_CONSUL" deploy -n "$namespace" --values "$file" --secrets=none -o json | jq -e '.items[] | select(.kind == "Certificate")')
issue_when_asked >/dev/null &
ci deploy --values "$file" --yes --timeout 10m
wait $!
expect 'deploy waits for the issuer' 0 '^certificate.cert-manager.io/consul created' '^HEALTHY' '^renewal +left to cert-manager'
check 'and has made no CA of its own' test -z "$(kube get secret consul-ca consul-tls --ignore-not-found -o name)"
check 'the certificate has the names of the values' grep 'consul.example.org.*203.0.113.7' <(presented_by consul-0 | openssl x509 -noout -ext subjectAltName)
check 'a new certificate for 20 days is no warning' has_no_warning

before=$(servers_now)
measure_start -c "$scratch/root.crt"
for days in 21 22 23; do check "all servers load a renewal for $days days by themselves" is_renewed $days; done
check 'health has no warning after that' has_no_warning
check 'a backup' backup_succeeds first
ci diff --values "$file"
expect 'diff has no difference' 0
secret=$(secret_of consul-issued-tls 'tls\.key')
plugin rotate certs -n "$namespace"
expect 'rotate leaves it to the issuer' 4 'cert-manager renews secret/consul-issued-tls'
check 'and has not written the Secret' test "$(secret_of consul-issued-tls 'tls\.key')" = "$secret"
measured 'three renewals'
measure_stop

# --------------------------------------------------------------------------------------------- bad renewals

stops_no_server() { # WHAT PATTERN
	plugin restart -n "$namespace" --yes
	expect "$1: restart refuses" 4 "$2"
}
other_key() { issue 30 && cp "$scratch/root.key" "$scratch/tls.key" && store consul-issued-tls; }
other_key >/dev/null 2>&1
stops_no_server 'another key' 'its key does not fit'
check 'health is DEGRADED' has_finding CON532
issue 30 '.usages -= ["client auth"]' >/dev/null
stops_no_server 'no clientAuth' 'lacks the usage clientAuth'
issue 30 '.dnsNames -= ["server.dc1.consul"]' >/dev/null
stops_no_server 'no server name' 'not valid for server.dc1.consul'
issue 30 >/dev/null
put_secret consul-issued-tls tls.crt "$(openssl x509 -in "$scratch/tls.crt")" >/dev/null
stops_no_server 'no intermediate' 'its CA does not verify'
issue 30 >/dev/null
kube patch secret consul-issued-tls --type json -p '[{"op": "remove", "path": "/data/ca.crt"}]' >/dev/null
stops_no_server 'no CA' 'ca.crt'
write_file $'certificateIssuer: {name: company, kind: ClusterIssuer}\nconfig: {log_level: debug}'
ci deploy --values "$file" --yes
expect 'so does deploy' 4 'ca.crt'
check 'no server has restarted in all this time' test "$(servers_now)" = "$before"

issue 40 >/dev/null
kube annotate pod --all --overwrite test/renewed=last >/dev/null # the kubelet then renews the files at once
check 'a right certificate is loaded again' until_true 600 on_all presents consul-issued-tls
plugin restart consul-2 -n "$namespace" --yes
expect 'and a server that restarts votes' 0 '3/3 voters'
kubectl delete namespace "$namespace" --wait=false >/dev/null

# ----------------------------------------------------------------------- a cluster of deploy, which an issuer takes over

new_namespace issuer-later
check 'a server with its own CA' deploy_ours --replicas 1
echo 'certificateIssuer: {name: company}' >"$file"
issue_when_asked >/dev/null &
plugin deploy -n "$namespace" --values "$file" --yes --timeout 10m
wait $!
expect 'an issuer with another CA is refused' 4 "would not trust each other's CA"
check 'and leaves no object' test -z "$(kube get certificate/consul secret/consul-issued-tls --ignore-not-found -o name)"
renewed=$(reissued_certificate '400 days' server.dc1.consul 2>/dev/null)
kube patch secret consul-tls --field-manager vault-operator -p "{\"data\": {\"tls.crt\": \"$(base64 -w 0 <<<"$renewed")\"}}" >/dev/null
plugin health -n "$namespace"
expect 'health tells that the Secret is newer' 0 'CON529' 'next +kubectl consul rotate certs'
check 'its command works' follow_advice
check "the server presents the other tool's certificate" test "$(presented_by consul-0)" = "$renewed"
printf 'certificateSecret: consul-tls\n' >"$file"
plugin deploy -n "$namespace" --values "$file" --yes --timeout 10m
expect 'the values name the Secret' 0 '^renewal +left to another tool'
renewed=$(reissued_certificate '500 days' server.dc1.consul 2>/dev/null)
put_secret consul-tls tls.crt "$renewed" >/dev/null && kube annotate pod --all --overwrite test/renewed=last >/dev/null
check 'then the server loads the next one by itself' until_true 600 presents consul-0 consul-tls
kubectl delete namespace "$namespace" --wait=false >/dev/null

# --------------------------------------------------------------- three servers move to an issuer that has their CA, and back

new_namespace issuer-move
check 'three servers with their own CA' deploy_ours
secret_of consul-ca 'tls\.crt' | tee "$scratch/root.crt" >"$scratch/issuer.crt"
secret_of consul-ca 'tls\.key' >"$scratch/issuer.key"
measure_start -c "$scratch/root.crt"
echo 'certificateIssuer: {name: same-ca}' >"$file"
issue_when_asked >/dev/null &
plugin deploy -n "$namespace" --values "$file" --yes --timeout 10m
wait $!
expect 'the issuer takes over' 0 '3/3 voters' '^renewal +left to cert-manager'
check 'all servers present its certificate' on_all presents consul-issued-tls

on_terminal() { # ANSWER
	out=$(script -qec "'$KUBECTL_CONSUL' deploy -n $namespace --values '$file' --timeout 10m" /dev/null <<<"$1") code=$? err=
}
echo 'certificateIssuer: {name: another}' >"$file"
on_terminal n
expect 'on a terminal, deploy asks before another issuer' 1 'if that issuer has another CA' 'Do you want to continue'
check 'and after a no the issuer is the same' test "$(kube get certificate consul -o 'jsonpath={.spec.issuerRef.name}')" = same-ca
echo '{}' >"$file"
on_terminal y
expect 'after a yes, deploy takes it back' 0 'Do you want to continue' '3/3 voters'
check 'all servers present its certificate again' on_all presents consul-tls
check 'and the Certificate is gone' test -z "$(kube get certificate consul --ignore-not-found -o name)"
measured 'to the issuer and back'
measure_stop
