#!/usr/bin/env bash
# Makes the key files, the backup and the directories of `quorate start` in this folder. See README.md.
set -euo pipefail
[ $# = 3 ] || { echo "usage: unshare --net $0 BIN_OF_0.2.0 BIN_OF_0.3.0 BIN_OF_0.4.0" >&2; exit 2; }
of2=$(realpath "$1") of3=$(realpath "$2") of4=$(realpath "$3")
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"
ip link set lo up

declare -A pids
start() { # NUMBER PEERS FLAGS…
  "$bin/quorate.mjs" start --insecure --name "m$1" --data-dir "m$1" --peers "$2" \
    --listen-peer-urls "http://127.0.0.$1:2380" --listen-client-urls "http://127.0.0.$1:2379" "${@:3}" 2>>"m$1.log" &
  pids[$1]=$!
}
stop() { for n in "$@"; do kill "${pids[$n]}"; wait "${pids[$n]}" || true; done; }
ctl() { "$bin/quoratectl.mjs" --endpoints "127.0.0.$1:2379" "${@:2}"; }
key() { "$bin/quorateutl.mjs" cluster-key "$1" cluster.pem "${@:2}"; }
issue() { key issue --user "$1" --out "$1" --days 30000; }
retry() {
  for _ in $(seq 60); do "$@" 2>/dev/null && return; sleep 0.5; done
  "$@"
}
pack() { # NAME FILES…
  tar --sort=name --owner=0 --group=0 --numeric-owner -c "${@:2}" | gzip -9n >"$here/$1.tar.gz"
  rm -rf ./*
}

bin=$of2
key new
issue app
pack key-b8a1d962 cluster.pem app

bin=$of3
key new
issue app
issue revoked
key revoke --cert revoked/cert.pem
key rotate --step trust
key rotate --step sign
issue rotated
pack key-911ef1ac cluster.pem app revoked rotated

bin=$of4
start 1 127.0.0.1
"$bin/quorate.mjs" init --insecure --peers 127.0.0.1 --timeout 30s
age-keygen -o identity
for revision in 2 3 4; do ctl 1 put key "at $revision"; done
"$bin/quoratectl.mjs" backup run target --encrypt-to "$(age-keygen -y identity)" --snapshot-interval 8s &
pids[0]=$!
has_snapshots() { [ "$(find target -name 'snapshot-*.age' | wc -l)" -ge "$1" ]; }
has_shipped() { "$bin/quoratectl.mjs" backup list target -w json | grep -q "\"lastRevision\":$1"; }
retry has_snapshots 1
for revision in 5 6 7; do ctl 1 put key "at $revision"; done
retry has_snapshots 2
ctl 1 put key "at 8"
retry has_shipped 8
stop 0 1
pack backup-52c47564 identity target

bin=$of2
start 1 127.0.0.1,127.0.0.2
start 2 127.0.0.1,127.0.0.2
"$bin/quorate.mjs" init --insecure --peers 127.0.0.1,127.0.0.2 --timeout 30s
ctl 1 put key value
ctl 1 snapshot save "$work/.snapshot"
retry ctl 1 member apply --remove m2 --allow-lower-tolerance --yes
retry test -e m2/member/ended
stop 1 2
pack removed-b8a1d962 m2

# The machine dies after `init` has decided, and before it writes the files of its member.
start 1 127.0.0.1
"$bin/quorate.mjs" init --insecure --peers 127.0.0.1 --timeout 10s --from .snapshot &
until [[ -e m1/founding/pledge && $(<m1/founding/pledge) == *'"isDecided":true'* ]]; do :; done
kill -9 "${pids[1]}"
wait || true
[ "$(ls m1)" = founding ]
pack bootstrap-b8a1d962 m1

# The standby m2 is recovered while m1 is off. Both have a write of their own, so m1 stops serving when they meet.
bin=$of3
start 1 127.0.0.1
"$bin/quorate.mjs" init --insecure --peers 127.0.0.1 --timeout 30s
ctl 1 put k/1-shared 1
start 2 127.0.0.1 --standby
retry ctl 2 get k/1-shared
stop 2
ctl 1 put k/2-dropped 1
stop 1
start 2 127.0.0.1,127.0.0.2 --standby
retry "$bin/quorate.mjs" recover --insecure --peers 127.0.0.2 --yes --timeout 6s
retry ctl 2 put k/2-kept 1
start 1 127.0.0.1,127.0.0.2
retry grep -q 'k/2-kept' m1/member/identity
retry grep -q '"isStopped":true' m1/member/identity
stop 1 2
pack split-brain-911ef1ac m1 m2
