// Loaded with --import. Fails as Node does in a unit whose RestrictAddressFamilies= lacks AF_NETLINK.
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";

os.networkInterfaces = () => {
  throw new Error("A system error occurred: uv_interface_addresses returned Unknown system error 97");
};
syncBuiltinESMExports();
