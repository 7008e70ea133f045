// npm run raft-oracle: runs members of our Raft core and of etcd's Go library in one group, on random schedules.
// `--help` lists the options.
import { main } from "../tests/interop/raft-oracle/campaign.ts";

process.exitCode = await main(process.argv.slice(2), console.log);
