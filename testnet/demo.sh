#!/usr/bin/env bash
# Five nodes, a web server, a counter, a power cut, a partition and a heal. `make demo`
# runs it; RUNTIME=process or RUNTIME=podman chooses what runs the containers. With UI=1
# it waits for Enter before each fault and each repair, to be watched in the console.
# Without root it plays what host processes can do, and says what it leaves out.
# Nothing is left behind, also after a failure or Ctrl-C.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
runtime=${RUNTIME:-auto}
first=6 scaled=8 final=9 # replicas: at first, after scaling, as edited in the partition
patience=60              # seconds until a wait counts as failed

command -v awk >/dev/null || { echo "demo: awk is missing; install it" >&2; exit 1; }
for made in holon web; do
  [ -x "$root/bin/$made" ] || { echo "demo: bin/$made is missing; run 'make demo'" >&2; exit 1; }
done
# The nodes inherit it: with plain host processes, `web` of the manifest is found here.
export PATH="$root/bin:$PATH"

# why_limited: why the demo has to do without containers, the Service, the floating address and the replicated volume, if it has to.
why_limited() {
  local net_admin=12 capabilities
  capabilities=0x$(awk '$1 == "CapEff:" { print $2 }' /proc/self/status)
  if [ "$EUID" != 0 ]; then
    echo "it runs without root"
  elif ((!(capabilities >> net_admin & 1))) || ! unshare --mount true 2>/dev/null; then
    echo "root may not change the network and the mounts here"
  elif ! command -v curl >/dev/null; then
    echo "curl is missing"
  fi
}
limited=$(why_limited)
if [ -n "$limited" ]; then
  # A rootless Podman may work, but its pods have no addresses at which to ask them for their pages.
  [ "$runtime" != podman ] || { echo "demo: RUNTIME=podman is not possible, because $limited" >&2; exit 1; }
  runtime=process
fi

dir=$(mktemp -d "${TMPDIR:-/tmp}/demo.XXXXXX")
export KUBECONFIG="$dir/net/kubeconfig"

tidy_up() {
  local code=$?
  trap - EXIT
  trap '' INT TERM
  touch "$dir/enough"
  [ -z "${visiting:-}" ] || wait "$visiting" 2>/dev/null || true
  [ -z "${console:-}" ] || kill "$console" 2>/dev/null || true
  if [ -e "$dir/net/testnet.json" ]; then
    case $code in
      0 | 130 | 143) ;;
      *) show_logs ;;
    esac
    holon testnet down --dir "$dir/net" || code=1
  fi
  rm -rf "$dir"
  exit "$code"
}
trap tidy_up EXIT
trap 'echo; echo "interrupted; tidying up"; exit 130' INT
trap 'exit 143' TERM

show_logs() {
  echo "FAILED after $(seconds_since "$began") s. The last lines of each node's log:"
  tail -n 5 "$dir"/net/n*/daemon.log || true
}

title() { printf '\n== %s\n' "$*"; }
run()   { printf '$ holon%s\n' "$(quoted "$@")"; holon "$@"; }
quoted() {
  local word
  for word; do
    case $word in
      *[\ \|\"\{]*) printf " '%s'" "$word" ;;
      *) printf ' %s' "$word" ;;
    esac
  done
}
fail()  { echo "demo: $*" >&2; exit 1; }
now()   { echo "${EPOCHREALTIME//[!0-9]/}"; } # microseconds
seconds_since() { awk -v a="$1" -v b="$(now)" 'BEGIN { printf "%.1f", (b - a) / 1e6 }'; }

left_out=()
leave_out() { left_out+=("$1, because $2"); echo "left out: $1, because $2"; }

figures=()
figure() { figures+=("$(printf '%-58s %s' "$1" "$2")"); printf '   %s: %s\n' "$1" "$2"; }

# pods NODE: all pods that this node shows: Ready or not, name, node, address, start.
pods() {
  holon --context "$1" get pods -l app=web -o jsonpath='{range .items[*]}{.status.conditions[?(@.type=="Ready")].status} {.metadata.name} {.spec.nodeName} {.status.podIP} {.status.startTime}{"\n"}{end}'
}

# ready_pods NODE: those that it believes Ready.
ready_pods() { pods "$1" | grep '^True' | sort; }

# fetch HOST PORT: a page from the loopback network, where nothing hangs. A user without root may have no curl, and cannot install it.
fetch() (
  exec 2>/dev/null 3<>"/dev/tcp/$1/$2" && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && sed '1,/^\r$/d' <&3
)

# pages: what each pod listed on stdin really answers, one line each. A pod that is gone must not
# hold up the others: what is measured is when they serve. With --parallel, --silent alone shows
# progress meters.
pages() {
  local ip
  if [ -n "$limited" ]; then
    while read -r _ _ _ ip _; do fetch "$ip" 8080 || true; done | sort
    return
  fi
  awk '{ print "url = http://" $4 ":8080/" }' | curl --silent --no-progress-meter --parallel --connect-timeout 0.3 --max-time 2 --config - | sort || true
}

# wait_pages NODE N [only]: until NODE shows exactly N pods Ready and N different
# runs of the server answer; with "only", until NODE shows no other pods either.
wait_pages() {
  local node=$1 want=$2 only=${3:-} deadline=$((SECONDS + patience)) all ready got=''
  while [ "$SECONDS" -lt "$deadline" ]; do
    all=$(pods "$node" 2>/dev/null) || true
    ready=$(grep '^True' <<<"$all") || true
    if [ "$(grep -c . <<<"$ready")" = "$want" ] && { [ -z "$only" ] || [ "$all" = "$ready" ]; }; then
      got=$(pages <<<"$ready" | uniq)
      [ "$(grep -c '^hello' <<<"$got")" != "$want" ] || return 0
    fi
    sleep 0.05
  done
  holon --context "$node" get pods -o wide || true
  fail "$node did not see $want replicas serve within $patience s; the last pages were: ${got:-none}"
}

# wait_value TEXT ARGS...: until `holon ARGS` prints TEXT.
wait_value() {
  local want=$1 deadline=$((SECONDS + patience)) got=''
  shift
  while [ "$SECONDS" -lt "$deadline" ]; do
    got=$(holon "$@" 2>&1) || true
    [ "$got" != "$want" ] || return 0
    sleep 0.1
  done
  fail "'holon $*' printed '$got' and not '$want' within $patience s"
}

# wait_name NODE: until http://web/ answers on NODE, and show the page.
wait_name() {
  local page='' deadline=$((SECONDS + patience))
  while [ "$SECONDS" -lt "$deadline" ]; do
    page=$(holon testnet exec --dir "$dir/net" "$1" -- curl --silent --max-time 2 http://web/) && break
    sleep 0.1
  done
  [ -n "$page" ] || fail "http://web/ does not answer on $1 within $patience s"
  printf "\$ holon testnet exec %s -- curl http://web/\n%s\n" "$1" "$page"
}

# visit: fetch pages from the floating address until there is enough. Count the answers, and note the longest time without one.
visit() {
  local asked=0 answered=0 longest=0 last
  last=$(now)
  while [ ! -e "$dir/enough" ]; do
    asked=$((asked + 1))
    if curl --silent --fail --max-time 2 "http://$address/" >/dev/null; then
      answered=$((answered + 1))
      [ $(($(now) - last)) -le "$longest" ] || longest=$(($(now) - last))
      last=$(now)
    fi
    sleep 0.05
  done
  echo "$answered of $asked, longest pause $(seconds_since $(($(now) - longest))) s" >"$dir/asked"
}

# wait_address: until a page comes from the floating address, and show it.
wait_address() {
  local page='' deadline=$((SECONDS + patience))
  until page=$(curl --silent --fail --max-time 0.5 "http://$address/"); do
    [ "$SECONDS" -lt "$deadline" ] || fail "http://$address/ does not answer within $patience s"
    sleep 0.05
  done
  printf '$ curl http://%s/\n%s\n' "$address" "$page"
}

# count NODE: have the counter add one, and show its page. A visit whose page was lost may have counted, so it can skip a number.
counted=0
count() {
  local page='' deadline=$((SECONDS + patience))
  until page=$(holon testnet exec --dir "$dir/net" "$1" -- curl --silent --max-time 1 http://counter/) && [[ $page =~ visit\ ([0-9]+) ]]; do
    [ "$SECONDS" -lt "$deadline" ] || fail "http://counter/ does not count on $1 within $patience s: $page"
    sleep 0.1
  done
  printf "\$ holon testnet exec %s -- curl http://counter/\n%s\n" "$1" "$page"
  [ "${BASH_REMATCH[1]}" -gt "$counted" ] || fail "the counter has lost visits: it had come to $counted"
  counted=${BASH_REMATCH[1]}
}

# wait_copy: until the counter's volume has a copy that may take over.
wait_copy() {
  local deadline=$((SECONDS + patience))
  until [[ $(holon volume ls -o json) =~ \"Healthy\".*\"takesOver\" ]]; do
    [ "$SECONDS" -lt "$deadline" ] || fail "the counter's volume has no current copy within $patience s: $(holon volume ls)"
    sleep 0.1
  done
}

# open_console NODE: serve the console until the demo ends, and print its link.
open_console() {
  local link
  mkfifo "$dir/link"
  holon --context "$1" ui --print --ttl 1h >"$dir/link" 2>"$dir/console.log" & console=$!
  read -r link <"$dir/link" || fail "the console did not start: $(cat "$dir/console.log")"
  printf '$ holon --context %s ui --print\n%s\n' "$1" "$link"
  [ "${UI:-}" = 1 ] || echo "('make demo UI=1' waits for you at each step)"
}

# pause WHAT: with UI=1, wait for Enter; if there is no input, for long enough to look.
pause() {
  [ "${UI:-}" = 1 ] || return 0
  printf '\n>> Press Enter to %s. ' "$1"
  read -r || sleep 20
}

scheduler_of_web() { holon why deploy/web -o json | sed -n 's/^ *"scheduler": "\(.*\)",$/\1/p'; }

# ---------------------------------------------------------------------------
began=$(now)
title "A cluster of five nodes, each a process of its own"
run testnet up --nodes 5 --runtime "$runtime" --dir "$dir/net"
figure "5 nodes Ready" "$(seconds_since "$began") s"
chosen=$(holon testnet status --dir "$dir/net" -o json | sed -n '0,/"runtime"/s/^ *"runtime": "\(.*\)",$/\1/p')
if [ "$chosen" = process ] && [ "${RUNTIME:-}" != process ]; then
  leave_out "containers (the pods are plain host processes)" "${limited:-Podman cannot run here}"
fi

title "A web server, $first times"
run testnet load-image --dir "$dir/net" localhost/holon-web:demo "/bin/web=$root/bin/web"
at=$(now)
run apply -f "$root/examples/web.yaml"
wait_pages n1 "$first"
figure "$first replicas serve pages" "$(seconds_since "$at") s"
run get pods -o wide
echo "a page of every replica:"
ready_pods n1 | pages

title "One name for all of them, on every node"
address=''
if [ -n "$limited" ]; then
  leave_out "the Service and its floating address" "$limited"
else
  run apply -f "$root/examples/web-service.yaml"
  for n in n1 n2 n3 n4 n5; do wait_name "$n"; done

  title "One address for them that outlives every node"
  address=$(holon get node n1 -o 'jsonpath={.status.addresses[0].address}' | cut -d. -f1,2).200.1
  run address add "$address"
  run patch service web --patch '{"spec":{"type":"LoadBalancer"}}'
  wait_address
  visit & visiting=$!
fi

title "More of them, asked of another node"
at=$(now)
run --context n3 scale deploy/web --replicas "$scaled"
wait_pages n3 "$scaled"
figure "from $first to $scaled replicas, all serving" "$(seconds_since "$at") s"

victim=$(scheduler_of_web)
[ -n "$victim" ] || fail "nobody schedules web"
witness=n1
[ "$victim" != n1 ] || witness=n2

title "A counter in a replicated volume"
unable=$(holon get node "$victim" -o 'jsonpath={.metadata.annotations.holon\.dev/no-replicated-volumes}')
unable=${limited:-${unable:+this machine cannot serve one: $unable}}
if [ -n "$unable" ]; then
  leave_out "the counter in a replicated volume" "$unable"
else
  run apply -f "$root/examples/counter.yaml"
  count "$witness"
  # It is to be on the node that loses its power.
  [ "$(holon get pod counter-0 -o 'jsonpath={.spec.nodeName}')" = "$victim" ] || run volume move data-counter-0 "$victim"
  wait_copy
  count "$witness"
  run volume ls
fi

title "Watch it in the console"
open_console "$witness"
pause "cut the power of $victim"

title "Power cut of the node that schedules web"
lost=$(ready_pods "$witness" | awk -v n="$victim" '$3 == n' | wc -l)
echo "$victim schedules web and runs $lost of its pods$([ -n "$unable" ] || echo ", and the counter")"
at=$(now)
run testnet kill "$victim" --dir "$dir/net"
wait_pages "$witness" "$scaled"
figure "power cut of $victim, until $scaled replicas serve again" "$(seconds_since "$at") s"
if [ -z "$unable" ]; then
  count "$witness"
  figure "power cut of $victim, until the counter counts on" "$(seconds_since "$at") s"
fi
run --context "$witness" get pods -o wide
run --context "$witness" why deploy/web | sed -n '1,4p'
pause "start $victim again"
echo
at=$(now)
run testnet start "$victim" --dir "$dir/net"
for n in n1 n2 n3 n4 n5; do wait_pages "$n" "$scaled" only; done
figure "$victim is back, exactly $scaled replicas in all views" "$(seconds_since "$at") s"

if [ -n "$address" ]; then
  holder=$(holon get addresspool default -o 'jsonpath={.status.addresses[0].node}')
  pause "cut the power of $holder"
  title "Power cut of the node that holds $address"
  run testnet kill "$holder" --dir "$dir/net"
  wait_address
  run testnet start "$holder" --dir "$dir/net"
  for n in n1 n2 n3 n4 n5; do wait_pages "$n" "$scaled" only; done
  run address ls
fi

pause "cut the cluster in two"
title "The cluster is cut in two, and both sides are edited"
ready_pods n1 >"$dir/pods-before"
pages <"$dir/pods-before" >"$dir/pages-before"
run testnet partition 'n1,n2,n3|n4,n5' --dir "$dir/net"
run --context n1 scale deploy/web --replicas "$final"
run --context n4 label deploy/web edited-by=the-small-side
run --context n2 patch configmap web --patch '{"data":{"colour":"blue"}}'
run --context n5 patch configmap web --patch '{"data":{"size":"large"}}'
run --context n3 patch configmap web --patch '{"data":{"greeting":"hello"}}'
run --context n4 patch configmap web --patch '{"data":{"greeting":"ahoy"}}'
at=$(now)
wait_pages n1 "$final"
wait_pages n4 "$scaled"
echo "each side serves all it wants by itself (a replica may run on both):"
echo "  n1,n2,n3: $(ready_pods n1 | wc -l) replicas serve   n4,n5: $(ready_pods n4 | wc -l) replicas serve"
figure "after the cut, until each side serves by itself" "$(seconds_since "$at") s"

[ -z "$address" ] || wait_address

pause "heal the cut"
title "Heal"
at=$(now)
run testnet heal --dir "$dir/net"
for n in n1 n2 n3 n4 n5; do
  wait_value "$final the-small-side" --context "$n" get deploy web -o 'jsonpath={.spec.replicas} {.metadata.labels.edited-by}'
  wait_value 'blue large' --context "$n" get configmap web -o 'jsonpath={.data.colour} {.data.size}'
done
figure "both sides' edits on every node" "$(seconds_since "$at") s"
for n in n1 n2 n3 n4 n5; do wait_pages "$n" "$final" only; done
figure "after the heal, until exactly $final replicas everywhere" "$(seconds_since "$at") s"
run get deploy web --show-labels
run get configmap web -o 'jsonpath=colour: {.data.colour}, size: {.data.size}{"\n"}'
run conflicts
run get pods -o wide
ready_pods n1 >"$dir/pods-after"
pages <"$dir/pods-after" >"$dir/pages-after"
restarted=$(comm -23 "$dir/pods-before" "$dir/pods-after")$(comm -23 "$dir/pages-before" "$dir/pages-after")
[ -z "$restarted" ] || fail "these pods did not live on from before the cut: $restarted"
figure "pods that ran on through cut and heal, not restarted" "$(wc -l <"$dir/pods-before") of $scaled"

[ -n "$unable" ] || count n1
if [ -n "$address" ]; then
  wait_address
  touch "$dir/enough"
  wait "$visiting"
  figure "pages from $address through all of this" "$(cat "$dir/asked")"
fi

pause "tidy up; until then you can settle the conflict in the console"
title "Tidying up"
holon testnet down --dir "$dir/net"
total=$(seconds_since "$began")

title "Figures (5 nodes on this machine, containers by $chosen)"
printf '%s\n' "${figures[@]}"
printf '%-58s %s\n' "the whole demo" "$total s"
if [ "${#left_out[@]}" != 0 ]; then
  title "Left out"
  printf '%s\n' "${left_out[@]}"
fi
