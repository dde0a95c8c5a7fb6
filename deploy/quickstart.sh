#!/usr/bin/env bash
# Installs what is missing, builds, and runs a mail server on 127.0.0.1 in the foreground until Ctrl-C.
#
#   ./deploy/quickstart.sh [OPTION]...
#
#   --domain DOMAIN   your domain, whose users can send mail to other domains. The default is example.test, and mail for other
#                     domains is held
#   --hostname NAME   this machine's name in DNS (mail.DOMAIN)
#   --smarthost HOST[:PORT]  mail for other domains is sent through this server instead of directly
#   --smarthost-user USER    the login at the smarthost. The password is read from standard input, and stored in DIR/smarthost-password
#   --set KEY=VALUE   any key of `pillarbox config`
#   --data DIR        where mail, certificate and passwords are stored (./pillarbox-data); later runs reuse them
#   --port-base N     2000: SMTP on N+525, submission N+587, submissions N+465, LMTP N+424, POP3 N+110, POP3S N+995, IMAP N+143,
#                     IMAPS N+993, ManageSieve N+419, metrics N+80, console and API N+88, mail programs' settings (HTTPS) N+443
#   --users N         adds u0001..uNNNN@DOMAIN with password pw, for load tests
#   --insecure-auth   accepts passwords without TLS; only for tests on loopback
#   --flush-delay-ms N  delays each flush by N ms, to simulate a slower disk
#
# PB_BIN names a program to run in place of building one.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
data=./pillarbox-data
base=2000
users=0
insecure=false
flush_delay=0
domain=example.test
host='' smarthost='' smarthost_user=''
settings=()

usage() {
  sed -n '2,19s/^# \{0,1\}//p' "$0"
  exit "$1"
}

die() {
  echo "quickstart: $*" >&2
  exit "${code:-1}"
}

while [ $# -gt 0 ]; do
  case "$1" in
    --data | --port-base | --users | --flush-delay-ms | --domain | --hostname | --smarthost | --smarthost-user | --set)
      if [ -z "${2:-}" ]; then code=2 die "$1 needs a value"; fi
      case "$1" in
        --data) data=$2 ;;
        --port-base) base=$2 ;;
        --users) users=$2 ;;
        --flush-delay-ms) flush_delay=$2 ;;
        --domain) domain=${2,,} ;;
        --hostname) host=${2,,} ;;
        --smarthost) smarthost=$2 ;;
        --smarthost-user) smarthost_user=$2 ;;
        --set) settings+=(--set "$2") ;;
      esac
      shift 2
      ;;
    --insecure-auth) insecure=true; shift ;;
    -h | --help) usage 0 ;;
    *) echo "quickstart: unknown argument '$1'" >&2; usage 2 >&2 ;;
  esac
done
case "$base$users$flush_delay" in *[!0-9]*) code=2 die "--port-base, --users and --flush-delay-ms must be numbers" ;; esac
base=$((10#$base))
if [ "$base" -lt 1000 ] || [ "$base" -gt 64000 ]; then code=2 die "--port-base must be 1000 to 64000"; fi
domain=${domain%.}
host=${host:-mail.$domain}
for name in "$domain" "$host"; do
  LC_ALL=C grep -qxE '([a-z0-9][a-z0-9-]*\.)+[a-z0-9-]+' <<<"$name" || code=2 die "'$name' is not a valid DNS name; write it in ASCII, such as example.org or xn--bcher-kva.example"
done
if [ -n "$smarthost_user" ] && [ -z "$smarthost" ]; then code=2 die "--smarthost-user needs --smarthost"; fi

say() { printf '==> %s\n' "$*"; }

# Outside a terminal, ninja prints a line for each file. This keeps one line for each tenth of the build, and all other output.
each_tenth() {
  local line shown=-1
  while IFS= read -r line; do
    if ! [[ $line =~ ^\[\ *([0-9]+)%\] ]]; then
      printf '%s\n' "$line"
    elif ((BASH_REMATCH[1] / 10 != shown)); then
      shown=$((BASH_REMATCH[1] / 10))
      say "built $((shown * 10)) %"
    fi
  done
}

build_program() {
  local build=$root/build/release
  say "packages (installs what is missing)"
  "$root/deploy/scripts/install_deps.sh" build
  say "build (release), some minutes the first time"
  if [ ! -f "$build/build.ninja" ]; then
    (cd "$root" && cmake --preset release >"/tmp/pillarbox-cmake.$$" 2>&1) || { cat "/tmp/pillarbox-cmake.$$" >&2; exit 1; }
    rm -f "/tmp/pillarbox-cmake.$$"
  fi
  # With these settings, ccache does not run the preprocessor before each compilation, and hashes each header only once.
  local ninja=(env CCACHE_DEPEND=true CCACHE_INODECACHE=true NINJA_STATUS='[%p] ' ninja -C "$build" pillarbox)
  if [ -t 1 ]; then "${ninja[@]}"; else "${ninja[@]}" | each_tenth; fi
}
[ -n "${PB_BIN:-}" ] || build_program
bin=${PB_BIN:-$root/build/release/program/pillarbox}

port() { echo $((base + $1)); }
listens() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
for p in 525 587 465 424 110 995 143 993 80; do
  if listens "$(port $p)"; then die "port $(port $p) is in use, perhaps by another quickstart; choose other ports with --port-base"; fi
done

mkdir -p "$data" && chmod 700 "$data" || die "cannot create $data for $(id -un); choose another folder with --data"
data=$(cd "$data" && pwd)

if [ ! -f "$data/tls.crt" ]; then
  say "self-signed certificate: $data/tls.crt"
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 825 -keyout "$data/tls.key" -out "$data/tls.crt" \
    -subj "/CN=localhost" -addext "subjectAltName=DNS:localhost,DNS:$host,IP:127.0.0.1" 2>/dev/null
  chmod 600 "$data/tls.key"
fi

args=(--set "data_dir=$data" --set "hostname=$host" --set "tls.certificate=$data/tls.crt" --set "tls.key=$data/tls.key"
  --set "auth.insecure=$insecure" --set "storage.flush_delay_ms=$flush_delay"
  --set "smtp.listen=127.0.0.1:$(port 525)" --set "submission.listen=127.0.0.1:$(port 587)"
  --set "submissions.listen=127.0.0.1:$(port 465)" --set "lmtp.listen=127.0.0.1:$(port 424)"
  --set "pop3.listen=127.0.0.1:$(port 110)" --set "pop3s.listen=127.0.0.1:$(port 995)"
  --set "imap.listen=127.0.0.1:$(port 143)" --set "imaps.listen=127.0.0.1:$(port 993)" --set "admin.listen=127.0.0.1:$(port 80)")
# Mail works without these three, so another program on one of their ports is no reason to stop.
optional_port() {
  if listens "$(port "$1")"; then say "port $(port "$1") is in use, so the server starts without $2" >&3; else port "$1"; fi
}
{
  managesieve=$(optional_port 419 ManageSieve)
  https=$(optional_port 443 "the settings for mail programs")
  console=$(optional_port 88 "the console")
} 3>&1
args+=(--set "managesieve.listen=${managesieve:+127.0.0.1:$managesieve}" --set "https.listen=${https:+127.0.0.1:$https}"
  --set "api.listen=${console:+127.0.0.1:$console}" --set "api.url=${console:+http://127.0.0.1:$console}")

if [ -n "$smarthost" ]; then
  outside="goes through $smarthost."
  args+=(--set "relay.smarthost=$smarthost")
  # A server on this machine seldom has a certificate for that name, and nobody listens in between.
  if [[ $smarthost =~ ^(localhost|127\.[0-9.]+|\[::1\])(:[0-9]+)?$ ]]; then args+=(--set relay.tls=may); fi
elif [ "$domain" = example.test ]; then
  why="example.test exists nowhere, so no other server would accept its mail; start with --domain YOUR-DOMAIN"
  outside="is held: $why."
  args+=(--set "relay.hold=$why")
else
  outside="goes straight to their servers. If your network blocks port 25, start with --smarthost."
fi
if [ -n "$smarthost_user" ]; then
  # One provider's password must not go to another.
  login="$smarthost_user at $smarthost"
  kept_for=$(cat "$data/smarthost-login" 2>/dev/null || echo "$login")
  if [ -s "$data/smarthost-password" ] && [ "$kept_for" = "$login" ]; then
    say "password of $login: $data/smarthost-password (remove it to be asked again)"
  else
    IFS= read -rs -p "Password of $login: " pw || true
    [ -n "$pw" ] || die "no password for $smarthost_user"
    (umask 077 && printf '%s\n' "$pw" >"$data/smarthost-password")
    echo
  fi
  printf '%s\n' "$login" >"$data/smarthost-login"
  args+=(--set "relay.user=$smarthost_user" --set "relay.password_file=$data/smarthost-password")
fi

# On a terminal, the whole log goes to a file, and only errors and crash reports are shown. The filter ignores Ctrl-C, so that the
# file also gets the lines of the shutdown.
log=
if [ -t 2 ]; then
  log=$data/quickstart.log
  [ -z "$(find "$log" -size +16M 2>/dev/null)" ] || mv -f "$log" "$log.1"
  exec 4> >(trap '' HUP INT TERM && tee -a "$log" | { grep --line-buffered -vE '"level":"(debug|info|warn)"' >&2 || true; })
  log_filter=$!
else
  exec 4>&2
fi

say "starting the server, with its data in $data"
"$bin" all "${args[@]}" "${settings[@]}" 2>&4 4>&- &
server=$!
api=
stop() { { kill -TERM "$1" && wait "$1"; } 2>/dev/null || true; }
# However this script ends, neither process stays behind.
trap '[ -z "$api" ] || stop "$api"; stop "$server"' EXIT
trap 'kill -TERM "$server" 2>/dev/null || true' INT TERM

# is_ready PORT: whether storage answers behind it. The listeners come last, so all is up then.
is_ready() {
  local status=""
  { exec 3<>"/dev/tcp/127.0.0.1/$1" && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3 && read -r status <&3; exec 3>&-; } 2>/dev/null
  case $status in *" 200 "*) return 0 ;; *) return 1 ;; esac
}
until is_ready "$(port 80)"; do
  if ! kill -0 "$server" 2>/dev/null; then
    exec 4>&-
    [ -z "$log" ] || wait "$log_filter"
    die "the server did not start; its messages are above${log:+, and its whole log is in $log}"
  fi
  sleep 0.1
done

if [ -n "$console" ]; then
  "$bin" api "${args[@]}" "${settings[@]}" 2>&4 4>&- &
  api=$!
fi

ctl() { "$bin" ctl --data "$data" "$@"; }

# Each domain is set up once. A folder with passwords and no list of domains has example.test.
if [ ! -f "$data/quickstart-passwords" ]; then
  # Users who exist already come from a restored backup, and keep their passwords.
  if [ -n "$(ctl user list "$domain" --limit 1 2>/dev/null)" ]; then echo "$domain"; fi | tee "$data/quickstart-restored" >"$data/quickstart-domains"
  (umask 077 && for u in alice bob; do echo "$u $(od -An -N9 -tx1 /dev/urandom | tr -d ' \n')"; done >"$data/quickstart-passwords.new")
  mv "$data/quickstart-passwords.new" "$data/quickstart-passwords"
fi
[ -f "$data/quickstart-domains" ] || echo example.test >"$data/quickstart-domains"
if ! grep -qxF "$domain" "$data/quickstart-domains"; then
  ctl domain add "$domain"
  while read -r u pw; do
    # A run that was interrupted may have made the user already.
    printf '%s\n' "$pw" | ctl user add "$u@$domain" 2>/dev/null || printf '%s\n' "$pw" | ctl user passwd "$u@$domain"
  done <"$data/quickstart-passwords"
  ctl alias add "postmaster@$domain" "alice@$domain"
  echo "$domain" >>"$data/quickstart-domains"
fi
if [ "$users" -gt 0 ]; then
  printf 'pw\n' | ctl user add-many "$domain" "$users"
fi

console_text="The console is off."
while [ -n "$api" ] && kill -0 "$api" 2>/dev/null && kill -0 "$server" 2>/dev/null; do
  # With --set, the API may listen elsewhere or with TLS. It is not waited for then.
  if [[ "${settings[*]}" =~ api\.(listen|plain)= ]] || is_ready "$console"; then
    link=$(ctl console link --valid 1h)
    console_text="The console is at ${link%#*}; alice and bob sign in there. This link signs you in as the operator, once and within an hour:
  $link"
    break
  fi
  sleep 0.1
done

alice=$(awk '$1=="alice"{print $2}' "$data/quickstart-passwords")
bob=$(awk '$1=="bob"{print $2}' "$data/quickstart-passwords")
if grep -qsxF "$domain" "$data/quickstart-restored"; then
  say "the users of $domain existed already, so their passwords are unchanged and are not shown"
  alice=PASSWORD bob=PASSWORD
fi
cert=$(printf %q "$data/tls.crt")
operate="$(printf %q "$bin") ctl --data $(printf %q "$data")"
cat <<EOT

Pillarbox is running. Users (domain $domain):
  alice@$domain   password $alice
  bob@$domain     password $bob

$console_text

Send bob a message as alice, then read it (paste into another terminal):
  printf 'From: alice@$domain\r\nTo: bob@$domain\r\nSubject: hello\r\n\r\nFirst mail.\r\n' |
    curl -sS --cacert $cert --ssl-reqd smtp://localhost:$(port 587) --user alice@$domain:$alice \\
      --mail-from alice@$domain --mail-rcpt bob@$domain --upload-file -
  curl -sS --cacert $cert imaps://localhost:$(port 993)/INBOX --user bob@$domain:$bob -X 'FETCH 1:* (FLAGS ENVELOPE)'
  curl -sS --cacert $cert 'imaps://localhost:$(port 993)/INBOX;MAILINDEX=1' --user bob@$domain:$bob

Mail for other domains $outside
  $operate queue list    # what waits, and why
  $operate domain dns $domain    # the DNS records that make others trust your mail

Ports on 127.0.0.1: SMTP $(port 525), submission $(port 587), submissions $(port 465), LMTP $(port 424), POP3 $(port 110), POP3S $(port 995),
IMAP $(port 143), IMAPS $(port 993), ManageSieve ${managesieve:-off}, HTTPS ${https:-off}, console and API ${console:-off},
http://127.0.0.1:$(port 80)/metrics /healthz /readyz
Operate it: $operate help
Another link to the console: $operate console link${log:+
The log is in $log; only errors are shown here.}
Ctrl-C stops it; the next run finds the mail again.

EOT

status=0
while kill -0 "$server" 2>/dev/null; do
  wait "$server" && status=0 || status=$?
done
exit "$status"
