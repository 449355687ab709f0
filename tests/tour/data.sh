#!/usr/bin/env bash
# The data survives a mistake and the loss of two servers: snapshot and recover.
# shellcheck source=tests/tour/lib.sh
source "$(dirname "$0")/lib.sh"

put() { consul_in consul-0 kv put greeting "$1"; }
has() { [ "$(consul_in consul-0 kv get greeting)" = "$1" ]; }
is_denied() { fails_with 'response code: 403' in_pod consul-0 consul kv put greeting anonymous; }

start_tour data
check 'a key is written with the token' until_true 120 put hello

step 'snapshot save' 0 '^keys +1$' -- snapshot save "$scratch/consul.snap"
check 'the key is changed' until_true 120 put changed
step 'snapshot restore' 0 '^snapshot restored' -- snapshot restore "$scratch/consul.snap" --yes
check 'the key has its saved value' until_true 120 has hello

check 'consul-1 has the whole log' until_true 120 same_log consul-1 "$(answer_of leader)"
lose consul-0 consul-2
step 'recover' 0 HEALTHY -- recover --yes
check 'raft has 3 voters after that' until_true 120 exactly 3
check 'the key has survived' until_true 120 has hello
check 'a write still needs a token' until_true 120 is_denied
