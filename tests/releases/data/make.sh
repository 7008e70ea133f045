#!/usr/bin/env bash
# Makes NAME.tar.gz and NAME.json with a release of Quorate. See README.md.
set -euo pipefail
[ $# = 2 ] || { echo "usage: $0 NAME PATH_OF_QUORATE" >&2; exit 2; }
name=$1 quorate=$(realpath "$2")
here=$(cd "$(dirname "$0")" && pwd)
peers=$here/../../../.peers/bin
work=$(mktemp -d)
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"

read -r client1 peer1 client2 peer2 client3 < <(node -e '
  const servers = [0, 0, 0, 0, 0].map(() => require("node:net").createServer().listen(0, "127.0.0.1"));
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

start "$quorate" m1 "$client1" "$peer1" --initial-cluster "m1=$peer1" --snapshot-count 10 --zone a --bcrypt-cost 4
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

# A change of members, and a learner that stays in its zone. Its peer URL is a file, so that no test dials a foreign port.
"$quorate" join "$client1" --name m3 --zone b --learner --data-dir m3 --listen-client-urls "$client3" \
  --initial-advertise-peer-urls unix://m3:2380 2>>m3.log &
learner=$!
has_ended() { node "${quorate%.mjs}ctl.mjs" --endpoints "$client1" member history | grep 'join of m3.*succeeded'; }
has_started() { ours member list | grep ', started, m3,'; }
retry has_ended
retry has_started

retry ours user add root:secret
ours user grant-role root root
ours user add reader:other
ours role add history
ours role grant-permission history read history
ours user grant-role reader history
ours auth enable
kill "$learner"
wait "$learner" || true
export ETCDCTL_USER=root:secret
kill "$member"
wait "$member" || true

# After this start, the last two writes reach only the log.
start "$quorate" m1 "$client1" "$peer1" --backend-batch-interval 1h --zone a
member=$!
retry ours endpoint health
hash=$(ours endpoint hashkv --rev 23 | awk -F', ' '{ print $2 }')
id_of() { ours member list | grep ", $1," | cut -d, -f1; }
id=$(id_of m1) learner_id=$(id_of m3)
ours put history four                            # 24
ours put last write                              # 25
kill -9 "$member"
wait "$member" || true

tar --sort=name --owner=0 --group=0 --numeric-owner -C "$work/m1" -c member |
  gzip -9n >"$here/$name.tar.gz"
printf '{\n  "member": "%s",\n  "removedMember": "%s",\n  "learner": "%s",\n  "lease": "%s",\n  "hashAt23": %s\n}\n' \
  "$id" "$added" "$learner_id" "$kept" "$hash" >"$here/$name.json"
