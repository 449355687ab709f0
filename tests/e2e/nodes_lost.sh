#!/usr/bin/env bash
# A node stops and never returns, and with it the volume of a server. The two commands of the manual give the server a new
# volume on another node.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

the_rest_is_long 'a node that never returns'
needs_nodes_alone

new_namespace nodes-lost
deploy_ours >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }
check 'a key is written' consul_in consul-0 kv put greeting hello
node=$(node_of consul-1)
lab_node "$node" stop
names_server() { plugin health -n "$namespace" && [ "$code" = 3 ] && grep 'consul-1 ' <<<"$out"; }
check 'health names the server' until_true 60 names_server

commands() { sed -n '/^## Replace a server on a lost node/,/^## /s/^    kubectl/kubectl/p' src/manual/recover.md; }
# On a terminal, where the question gets a "y".
run_command() { # LINE
	commands | sed "$1!d; s/NODE/$node/; s/-n consul/-n $namespace/" >"$scratch/command"
	PATH=${KUBECTL_CONSUL%/*}:$PATH script -qec "bash -ex $scratch/command" /dev/null <<<y
}
check 'the manual has two commands' [ "$(commands | wc -l)" = 2 ]
check 'the node is deleted' run_command 1
advises_replace() { plugin health -n "$namespace"; [[ $out == *'kubectl consul replace consul-1'* ]]; }
check 'health advises replace' until_true 300 advises_replace
check 'replace succeeds' run_command 2
plugin health -n "$namespace" --wait --timeout 6m
expect 'healthy with a new server' 0 'HEALTHY' '3/3 voters'
is_elsewhere() { [ -n "$(node_of consul-1)" ] && [ "$(node_of consul-1)" != "$node" ]; }
check 'it is on another node' is_elsewhere
check '3 voters, none failed' until_true 60 exactly 3
has_key() { [ "$(consul_in consul-1 kv get -stale greeting)" = hello ]; }
check 'it has the data' until_true 60 has_key
