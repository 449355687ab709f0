# shellcheck shell=bash
# A machine outside Kubernetes: a network namespace with a route to the nodes, and none to the pods.
#
# Real clusters masquerade the traffic that leaves their pods, but the lab's nodes do not. A second
# namespace therefore acts as a router that masquerades it, so that the nodes need no change. The
# caller creates both namespaces, and all devices disappear with them.

readonly MACHINES_MAX=50

in_network_of() { nsenter --target "$1" --net -- "${@:2}"; } # PID COMMAND...

# Connects the router to the nodes' bridge, and prints the number of the first free cable.
machine_plug_router() { # ROUTER_PID
  local lab number
  lab=$(lab_pid) || fail "the lab is not up" || return 1
  for ((number = 0; number < MACHINES_MAX; number++)); do
    in_network_of "$lab" ip link add "router-$number" type veth peer name lan netns "$1" 2>/dev/null || continue
    in_network_of "$lab" ip link set "router-$number" master "$LAN_BRIDGE" up
    echo "$number"
    return
  done
  fail "cannot connect another router to the lab"
}

machine_set_up_router() { # ROUTER_PID NUMBER ROUTER_IP MACHINE_IP
  local node
  # The nodes may still have an earlier router of this number in their ARP caches.
  in_network_of "$1" ip link set lan address "$(printf '02:00:0a:f5:fe:%02x' "$2")" up
  in_network_of "$1" ip address add "$3/${LAN_CIDR#*/}" dev lan
  in_network_of "$1" ip link set outside up
  in_network_of "$1" ip route add "$4" dev outside
  for node in "${NODES[@]}"; do
    in_network_of "$1" ip route add "$(node_pod_cidr "$node")" via "$(node_ip "$node")"
  done
  in_network_of "$1" sysctl -q -w net.ipv4.ip_forward=1 net.ipv4.conf.lan.proxy_arp=1 net.ipv4.neigh.lan.proxy_delay=0
  in_network_of "$1" iptables -t nat -A POSTROUTING -s "$PODS_CIDR" -o outside -j SNAT --to-source "$3"
}

lab_machine() { # ROUTER_PID MACHINE_PID
  local router=${1:?two process IDs are needed} machine=${2:?two process IDs are needed} number router_ip machine_ip
  number=$(machine_plug_router "$router")
  router_ip=$NET.255.$((100 + 2 * number)) machine_ip=$NET.255.$((101 + 2 * number))
  in_network_of "$router" ip link add outside type veth peer name eth0 netns "$machine"
  machine_set_up_router "$router" "$number" "$router_ip" "$machine_ip"
  in_network_of "$machine" ip link set lo up
  in_network_of "$machine" ip address add "$machine_ip/32" dev eth0
  in_network_of "$machine" ip link set eth0 up
  in_network_of "$machine" ip route add "$LAN_CIDR" via "$router_ip" dev eth0 onlink
  echo "$machine_ip $router_ip $PODS_CIDR"
}
