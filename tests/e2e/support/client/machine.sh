# shellcheck shell=bash disable=SC2034,SC2154
# A machine outside Kubernetes: a real agent in a network namespace that has a route to the nodes and none to the pods.
# $written is the directory that `client machine` has written.
installed=$scratch/machine/consul.d
agent_pid=''

has_own_network() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink "/proc/$$/ns/net")" ]; }
new_network() { # Sets $network to the ID of a process that holds a new network namespace.
	unshare --net sleep infinity &
	network=$!
	at_exit "kill $network"
	until_true 60 has_own_network "$network"
}

on_machine() { nsenter --target "$machine" --net -- "$@"; }
machine_api() { on_machine curl -fsS -m 10 "${@:2}" "http://127.0.0.1:8500/v1/$1"; } # PATH [OPTION…]

copy_directory() { mkdir -p "$installed" && cp -p "$written"/* "$installed"; }

start_agent() {
	(cd "$installed" && exec nsenter --target "$machine" --net -- "$scratch/consul" agent -config-dir .) \
		>>"$scratch/agent.log" 2>&1 &
	agent_pid=$!
}

stop_agent() { kill "$agent_pid" && wait "$agent_pid"; agent_pid=''; }
kill_agent() { [ -z "$agent_pid" ] || kill -KILL "$agent_pid"; }
at_exit kill_agent

create_machine() { # POD: the pod from which Consul is copied
	copy_from_pod "$1" /bin/consul "$scratch/consul" && chmod +x "$scratch/consul"
	new_network && router=$network
	new_network && machine=$network
	read -r machine_ip router_ip pod_network < <(tests/lab/lab machine "$router" "$machine")
}
