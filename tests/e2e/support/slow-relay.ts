/** A program that passes each connection on after two seconds. Its arguments are pairs of ports: `FROM:TO`. */
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";

for (const [from, port] of process.argv.slice(2).map((pair) => pair.split(":").map(Number))) {
  createServer({ noDelay: true }, (caller) => {
    caller.on("error", () => undefined);
    setTimeout(() => {
      // `pipeline` throws for a closed socket.
      if (caller.destroyed) return;
      // Its own address keeps this connection from being redirected again.
      const target = connect({ host: "127.0.0.1", port, localAddress: "127.0.0.2", noDelay: true });
      pipeline(caller, target, caller, () => undefined);
    }, 2000);
  }).listen(from, "127.0.0.1", () => process.stdout.write(`relays to ${port}\n`));
}
