/** The flags of quorateutl. They stand apart from the code of their commands, which is loaded only when one runs. */

export const utlOptions = [
  ["write-out", "string", "simple", "Output format: simple, json, fields or table", { letter: "w" }],
  ["timeout", "duration", "10s", "How long to wait for another process that uses the database; 0: forever"],
] as const;

export const dataDirOption = [
  "data-dir",
  "string",
  "",
  "Data directory of a stopped member",
  { required: true, isExact: true },
] as const;

export const doctorOptions = [["wal-dir", "string", "", "Separate directory of the WAL"]] as const;

export const salvageOptions = [
  ["database", "string", "", "Database of a stopped member, or a backup; default: an empty store"],
  ["wal-dir", "string", "", "Directory of a WAL that continues it; the WAL may be damaged"],
] as const;

export const hashOptions = [["rev", "int", "0", "Newest revision to hash; 0: the newest in the file"]] as const;

export const migrateOptions = [
  [
    "target-version",
    "string",
    "",
    "Version that will use the data directory, as X.Y; at least 3.5",
    { required: true },
  ],
  ["force", "bool", "false", "Change the version although a check failed. The older version may refuse the data"],
] as const;

export const issueOptions = [
  ["user", "string", "", "The user as which the client acts. Without it, the client logs in with a password"],
  ["member", "string", "", "The name of a member that cannot use the key itself, such as one of etcd"],
  ["hosts", "list", "", "The host names and addresses of that member"],
  ["out", "string", "", "The folder for the files"],
  ["days", "uint", "3650", "How long the certificate is valid"],
] as const;

export const revokeOptions = [
  ["cert", "list", "", "The cert.pem to revoke, or its folder", { isExact: true }],
  ["user", "list", "", "The user whose certificates end. Later ones are valid", { isExact: true }],
] as const;

export const rotateOptions = [
  ["step", "string", "", "trust, sign or drop. Without it, the command names the next one"],
] as const;

export const restoreOptions = [
  [
    "cluster",
    "string",
    "",
    "All members of the new cluster, as name=peer-URL,… Without --name, prints the command for each machine",
  ],
  ["name", "string", "default", "Name of the member to restore"],
  ["data-dir", "string", "", "New data directory of the member; default: <name>.etcd"],
  ["wal-dir", "string", "", "New directory of the write-ahead log; default: in --data-dir"],
  ["initial-cluster", "string", "default=http://localhost:2380", "All members of the new cluster (as in etcdutl)"],
  [
    "initial-cluster-token",
    "string",
    "",
    'Token of the new cluster; default: made from the backup with --cluster, otherwise "etcd-cluster"',
    { isExact: true },
  ],
  ["initial-advertise-peer-urls", "string", "http://localhost:2380", "Peer URLs of this member (as in etcdutl)"],
  ["skip-hash-check", "bool", "false", "Accept a backup without a valid SHA-256, for example a copied database file"],
  [
    "bump-revision",
    "uint",
    "0",
    "Number to add to the revision; 0 keeps it, as etcd does. Default: up to a revision taken from the clock, or 1000000000 for one of several members",
  ],
  [
    "mark-compacted",
    "bool",
    "false",
    "Mark the new revision as compacted, and not only the older ones; required with --bump-revision, except with --cluster",
  ],
  [
    "initial-memory-map-size",
    "uint",
    "10737418240",
    "Accepted for scripts that use etcdutl; Quorate does not map the database into memory",
  ],
] as const;
