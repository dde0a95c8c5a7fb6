#!/usr/bin/env bash
# Stands in for `systemctl enable|start|stop|restart|reload UNIT` in tests/support/machine.py. It runs the daemons as their units do,
# with their output in the journal. Like systemd it waits until Pillarbox and Postfix are ready, and not for the others.
set -euo pipefail

verb=$1 unit=$2
state=/run/stand-ins/$unit

daemon() {
  # journald tells a writer's unit by this file, so no real cgroup is needed.
  printf '%s:/system.slice/%s.service\n' 1:name=systemd "$unit" 0: "$unit" >"$state.cgroup"
  mount --bind "$state.cgroup" "/proc/$BASHPID/cgroup"
  local run=(systemd-cat --identifier "$unit")
  case $unit in
    pillarbox) exec "${run[@]}" pillarbox all --config /etc/pillarbox/pillarbox.yaml ;;
    rspamd) exec "${run[@]}" setpriv --reuid _rspamd --regid _rspamd --init-groups rspamd -f ;;
    dovecot) exec "${run[@]}" dovecot -F ;;
    fail2ban) mkdir -p /run/fail2ban && exec "${run[@]}" fail2ban-server -xf start ;;
    haproxy) exec "${run[@]}" haproxy -W -db -f /etc/haproxy/haproxy.cfg ;;
    prometheus)
      . /etc/default/prometheus
      # shellcheck disable=SC2086 # ARGS is words
      exec "${run[@]}" setpriv --reuid prometheus --regid prometheus --init-groups prometheus $ARGS
      ;;
    *) exit 5 ;;
  esac
}

supervise() {
  local status=0
  daemon &
  echo $! >"$state.pid"
  wait $! || status=$?
  [ "$unit-$status" != haproxy-143 ] || status=0 # SuccessExitStatus= of its unit
  echo "$status" >"$state.status"
}

ended() { [ -s "$state.status" ]; }
ready() { ended || { [ -s "$state.pid" ] && { [ "$unit" != pillarbox ] || curl -fs -o /dev/null http://127.0.0.1:2080/readyz; }; }; }

await_state() {
  for _ in $(seq 1200); do
    if "$1"; then return 0; fi
    sleep 0.05
  done
  echo "systemctl: $unit is not $1" >&2
  return 1
}

start() {
  rm -f "$state".*
  supervise </dev/null &>/dev/null &
  await_state ready
  ! ended
}

# Unlike systemctl, this fails if the daemon does.
stop() {
  [ -s "$state.pid" ] || return 0
  ended || kill "$(<"$state.pid")"
  await_state ended
  rm "$state.pid"
  return "$(<"$state.status")"
}

case $unit-$verb in
  pillarbox-enable) ;;
  postfix-start | postfix-reload) postfix "$verb" ;;
  postfix-restart) postfix stop || true; postfix start ;;
  *-start | *-stop) "$verb" ;;
  *-restart) stop && start ;;
  *) echo "systemctl: no stand-in for $verb $unit" >&2; exit 1 ;;
esac
