# shellcheck shell=bash
# Divides the CPU time of the lab, with all its daemons and pods, among the tests that use it. Whenever a test starts or ends,
# the time since the last such event is divided equally among the tests that were running.
#
#   meters/total   the lab's microseconds at the last event
#   meters/PID     the share of a running test so far

meter_total() {
  local controllers directory
  while read -r controllers directory; do
    case ,$controllers, in
    ,unified,) awk '$1 == "usage_usec" { print $2 }' "$directory/cpu.stat" && return ;;
    *,cpuacct,*) echo $(($(<"$directory/cpuacct.usage") / 1000)) && return ;;
    esac
  done <"$LAB_STATE/cgroups"
  fail "no control group counts the lab's CPU time"
}

meter_divide() {
  local total before meter running=()
  total=$(meter_total)
  before=$(cat total 2>/dev/null) || before=$total
  echo "$total" >total
  for meter in [0-9]*; do
    if [[ -d /proc/$meter ]]; then running+=("$meter"); else rm -f "$meter"; fi
  done
  for meter in "${running[@]}"; do
    echo $(($(<"$meter") + (total - before) / ${#running[@]})) >"$meter"
  done
}

lab_meter() { # start|stop PID
  [[ ${1:-} =~ ^(start|stop)$ && ${2:-} =~ ^[0-9]+$ ]] || fail "meter start PID, or meter stop PID" || return 1
  lab_pid >/dev/null || fail "the lab is not up" || return 1
  mkdir -p "$LAB_STATE/meters"
  cd "$LAB_STATE/meters" || return 1
  exec 9>lock
  flock 9
  meter_divide
  if [[ $1 == start ]]; then
    echo 0 >"$2"
  else
    echo $(($(<"$2") / 1000))
    rm "$2"
  fi
}
