# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/441
# Adapted. An init container signs the pod's certificate, and cannot read the CA's key, which has a passphrase.
# shellcheck disable=SC2154,SC2034

cause=CON105
says=(2 'CON105' 'container tls-init reports: unknown PEM block type' 'next kubectl logs consul-0 .* -c tls-init')

put_authority() { # KEY
	kube create secret generic authority --from-file="ca.key=$1" --from-file="$scratch/ca.crt" --dry-run=client -o json |
		kube apply -f -
}

make_state() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -passout pass:example -subj /CN=ca \
		-keyout "$scratch/locked.key" -out "$scratch/ca.crt" &&
		put_authority "$scratch/locked.key" &&
		apply_foreign 'pod.volumes = [{name: "authority", secret: {secretName: "authority"}}] |
			pod.initContainers = [{name: "tls-init", image: container.image, workingDir: "/tmp",
				command: ["consul", "tls", "cert", "create", "-server", "-ca=/authority/ca.crt", "-key=/authority/ca.key"],
				volumeMounts: [{name: "authority", mountPath: "/authority"}]}]'
}

# While the kubelet replaces the failed container, its log is briefly unavailable or empty.
log_shows_error() { grep 'unknown PEM' <<<"$(follow_advice)"; }

cure() {
	until_true 120 log_shows_error &&
		openssl ec -in "$scratch/locked.key" -passin pass:example -out "$scratch/open.key" &&
		put_authority "$scratch/open.key" && replace_pods
}
