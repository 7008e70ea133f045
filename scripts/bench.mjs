// npm run bench: compares Quorate with real etcd under the same load. Starts tests/bench.
import { become } from "./lib/run.mjs";
import { setup } from "./setup.mjs";

const usage = `usage: npm run bench -- [--quick] [options]
       npm run bench -- --faults | --bounds | --light | --overload | --costs | --methods | --busy | --turns | --growth | --aged | --sizes | --proxy | --backup | --agent | --replace | --slow-join | --large | --export | --standby | --lifecycle | --usage | --library [options]

docs/internals/benchmarks.md describes the method, and what each of these measures.

  --rounds N                  repeats everything N times
  --only put,txn              only these workloads
  --servers etcd-3.7,quorate  only these servers. A path such as ../old/node_modules/.bin/quorate is another build
  --control 0.12.0            with --faults, compares with this release or commit instead of etcd-3.7. It takes a list
  --clients 1,1000            numbers of clients for --proxy
  --members 1                 the number of voters for --large
  --keys N, --kills N, --points 10000,100000
                              smaller or larger measurements
  --scale 10                  multiplies the sizes of --costs, --light and --overload, and the calls of --methods
  --flags --pre-vote=true     flags for all servers
  --node-options=--max-semi-space-size=8
                              options of Node for Quorate's members
  --json FILE                 also writes the numbers to a file
  --profile DIR               writes a CPU profile of each Quorate member, and prints where the leader spent its time

By default, etcd's load generator sends these requests to three warm members with mutual TLS:

  put-many          200 clients put 1 kB
  put-single        one client puts 1 kB
  put-paced         100 puts per second
  get               16 clients read a key
  list, count       8 clients list 100 keys, or count thousands
  txn               16 clients send transactions of 16 puts
  stm               16 clients read, modify and write
  lock              8 clients take one lock
  renewal           64 clients renew a lease each
  put-large         8 clients put 64 kB
  watchers          50 clients put, and 500 watchers on 100 connections receive each change

With --faults, --only takes these names, or a case of the matrix such as kubespray/leader-frozen:

  readme            the cases of the README: wiped-disk, mistyped-add, zone-swap, killed-leader and cut-off
  matrix            leader-stopped, leader-killed, leader-frozen, follower-partitioned, leader-partitioned,
                    no-quorum-5s, no-quorum-60s and member-removed, each with the profiles defaults and kubespray.
                    The exit code is 1 if the last server fares worse than another one in three runs of a case

With --light, compared with etcd 3.7:

  idle              three members without requests
  first-puts        the first 10,000 puts after a start: 16 clients, 1.5 kB, TLS between members
  disk              the bytes and fsyncs for ten puts a second
  kubernetes        12,500 writes of 16 clients through an API server, with mutual TLS. Needs kube-apiserver in PATH
  control-plane     ten minutes with 40 writes a second through such an API server

With --overload, compared with etcd 3.7:

  put-flood         one connection keeps 2,000 puts of 4 kB in flight: alone, and next to a quiet client
  list-flood        the same with 48 lists of 10 MB
  dead-peers        the CPU of a member whose two peers are dead, with TLS
  start             the CPU of a new member until its first put
  handshakes        the CPU for a new connection with mutual TLS
  ceiling           the leader's CPU for a request of 1,000 clients: Quorate's main thread, and all threads of etcd

With --costs, compared with etcd 3.7:

  replay-pods       a watch replays 20,000 events of 4 kB with prev_kv
  replay-small      the same with values of 256 bytes
  login             a client logs in again and again
  put-pods          64 clients put 8 kB
  json-put          a client puts 100 kB as JSON
  health            a client calls /health at three members
  sorted            a client reads 1,000 keys, sorted by value

With --methods, --only takes the names of services and methods, such as Lease or Range.

With --busy, three warm members get 100 puts per second, of 1 kB and then of 50 kB:

  no-loops          on an idle machine
  nice-loops        next to four busy loops for each core, at nice 10
  loops             next to four busy loops for each core, at the priority of the members
  many-loops        the same with eight loops for each core
  starved           the same with sixteen loops for each core
  equal-shares      next to four loops for each core; each loop and each member has its own scheduling group

Leases, if --only names them. The results also show the longest turn of Quorate's event loop, in
milliseconds of CPU time:

  lease-grant       500 clients grant leases
  lease-expiry      50,000 leases with one key each end within a second while other clients write
  lease-leader      a new leader with 100,000 leases and a million attached keys answers its first renewal
`;

const argv = process.argv.slice(2);
if (argv.includes("--help")) {
  process.stdout.write(usage);
  process.exit(0);
}
if (!(await setup())) process.exit(1);
await become("tests/bench/main.ts", argv);
