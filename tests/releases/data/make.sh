#!/usr/bin/env bash
# Makes NAME.tar.gz and NAME.json with a release of Quorate. See README.md.
set -euo pipefail
[ $# = 2 ] || { echo "usage: $0 NAME PATH_OF_QUORATE" >&2; exit 2; }
name=$1 quorate=$2
here=$(cd "$(dirname "$0")" && pwd)
peers=$here/../../../.peers/bin
work=$(mktemp -d)
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT

read -r client1 peer1 client2 peer2 < <(node -e '
  const servers = [0, 0, 0, 0].map(() => require("node:net").createServer().listen(0, "127.0.0.1"));
  Promise.all(servers.map((server) => require("node:events").once(server, "listening"))).then(() => {
    console.log(servers.map((server) => `http://127.0.0.1:${server.address().port}`).join(" "));
    process.exit();
  });')

start() { # PROGRAM NAME CLIENT_URL PEER_URL FLAGS…
  "$1" --name "$2" --data-dir "$work/$2" --listen-client-urls "$3" --advertise-client-urls "$3" \
    --listen-peer-urls "$4" --initial-advertise-peer-urls "$4" "${@:5}" 2>>"$work/$2.log" &
}
ours() { "$peers/etcdctl-3.6" --endpoints "$client1" "$@"; }
theirs() { "$peers/etcdctl-3.6" --endpoints "$client2" "$@"; }
retry() {
  for _ in $(seq 60); do "$@" 2>/dev/null && return; sleep 0.5; done
  "$@"
}

start "$quorate" m1 "$client1" "$peer1" --initial-cluster "m1=$peer1" --snapshot-count 10
member=$!
retry ours put history one                       # revision 2
ours put history two                             # 3
ours put deleted soon                            # 4
ours put history three                           # 5
ours del deleted                                 # 6
printf '\0\377\200binary' | ours put binary      # 7
printf '%050000d' 7 | ours put large             # 8
ours compact 3 --physical

# f625f28 stores leases but has no call that grants one. So a member of etcd joins for a while.
added=$(retry ours member add m2 --peer-urls "$peer2" | awk '/^Member/ { print $2 }')
start "$peers/etcd-3.6" m2 "$client2" "$peer2" --initial-cluster "m1=$peer1,m2=$peer2" --initial-cluster-state existing
retry theirs endpoint health
grant() { theirs lease grant "$1" | awk '{ print $2 }'; }
kept=$(grant 3600) revoked=$(grant 7200)
ours put leased kept --lease "$kept"             # 9
ours put revoked gone --lease "$revoked"         # 10
theirs lease revoke "$revoked"                   # 11
retry ours member remove "$added"
for i in $(seq 10 21); do ours put "many/$i" "$i"; done # 12 to 23
kill "$member"
wait "$member" || true

# After this start, the last two writes reach only the log.
start "$quorate" m1 "$client1" "$peer1" --backend-batch-interval 1h
member=$!
retry ours endpoint health
hash=$(ours endpoint hashkv --rev 23 | awk -F', ' '{ print $2 }')
id=$(ours member list | cut -d, -f1)
ours put history four                            # 24
ours put last write                              # 25
kill -9 "$member"
wait "$member" || true

tar --sort=name --owner=0 --group=0 --numeric-owner -C "$work/m1" -c member |
  gzip -9n >"$here/$name.tar.gz"
printf '{\n  "member": "%s",\n  "removedMember": "%s",\n  "lease": "%s",\n  "hashAt23": %s\n}\n' \
  "$id" "$added" "$kept" "$hash" >"$here/$name.json"
