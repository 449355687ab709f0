#!/bin/sh
# Comes before /bin/consul on the PATH of the lab's images, and makes Consul cheaper in a namespace whose name starts with
# "fast-". There, an agent gets shorter timers than its configuration says, whichever program or chart has made its manifest.
# In all other namespaces, Consul runs unchanged.
if read -r keyword domain _ 2>/dev/null </etc/resolv.conf && [ "$keyword ${domain%%-*}" = 'search fast' ]; then
    export GOMAXPROCS=1 # With one thread, a program that has little to do spends less on waking the others.
    if [ "${1:-}" = agent ]; then
        shift
        set -- agent '-hcl=autopilot { server_stabilization_time = "1s" } performance { leave_drain_time = "500ms" }' "$@"
    fi
fi
exec /bin/consul "$@"
