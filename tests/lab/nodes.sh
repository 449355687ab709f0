# shellcheck shell=bash
# What can happen to a node: it is cut off from the network, or it stops like a machine that
# lost its power. `lab up` undoes both.

lab_node() { # NODE exec COMMAND... | NODE cut|join|stop|start
  local node=${1:-} verb=${2:-}
  [[ " ${NODES[*]} " == *" $node "* ]] || fail "nodes are: ${NODES[*]}" || return 1
  case $verb in
  exec) in_node "$node" "${@:3}" ;;
  cut) in_lab ip link set "$node" down ;;
  join) in_lab ip link set "$node" up ;;
  stop) nodes_stop "$node" ;;
  start) nodes_start "$node" ;;
  *) fail "node NODE exec COMMAND..., or node NODE cut|join|stop|start" ;;
  esac
}

nodes_are_running() { # NODE
  local pid
  pid=$(cat "$LAB_STATE/pids/$1.init") && in_lab kill -0 "$pid"
}

nodes_stop() { # NODE
  touch "$LAB_STATE/nodes/$1/stopped" # otherwise its end counts as a failure of the lab
  in_lab kill -KILL "$(cat "$LAB_STATE/pids/$1.init")" || true
  wait_until 20 nodes_are_stopped "$1" || fail "$1 does not stop"
}

nodes_are_stopped() { ! nodes_are_running "$1"; } # NODE

# The lab's first process starts it, so that it is watched and ends with the lab.
nodes_start() { # NODE
  ! nodes_are_running "$1" 2>/dev/null || return 0
  rm -f "$LAB_STATE/nodes/$1/stopped"
  in_lab kill -USR1 1
  wait_until 30 nodes_are_running "$1" || fail "$1 does not start, see $LAB_STATE/log/$1/init.log"
}

nodes_mend() {
  local node
  for node in "${NODES[@]}"; do
    if ! nodes_are_running "$node" 2>/dev/null; then
      step "starting $node, which was stopped"
      nodes_start "$node" || return 1
    fi
    in_lab ip -o link show dev "$node" up | grep -q . && continue
    step "joining $node, which was cut off"
    in_lab ip link set "$node" up || return 1
  done
}

# One line for each node: what was done to it, or whether Kubernetes finds it ready.
nodes_status() {
  local node ready
  ready=$(api /api/v1/nodes --max-time "$ANSWER_SECONDS" 2>/dev/null | jq -r '.items[]
    | select(any(.status.conditions[]; .type == "Ready" and .status == "True")) | .metadata.name') || true
  for node in "${NODES[@]}"; do
    if ! nodes_are_running "$node" 2>/dev/null; then
      echo "$node stopped"
    elif ! in_lab ip -o link show dev "$node" up | grep -q .; then
      echo "$node cut off"
    elif [[ $'\n'$ready$'\n' != *$'\n'$node$'\n'* ]]; then
      echo "$node not ready"
    else
      echo "$node ready"
    fi
  done
}
