import { connect, createServer } from "node:net";

const host = "127.0.0.1";
/** Windows can take two seconds to report a refused connection. */
const connectMs = 3000;

function canListen(port: number): Promise<boolean> {
  return new Promise((done) => {
    const server = createServer();
    server.once("error", () => done(false));
    server.listen({ port, host, exclusive: true }, () => server.close(() => done(true)));
  });
}

function refusesConnections(port: number): Promise<boolean> {
  const socket = connect({ port, host, timeout: connectMs });
  return new Promise<boolean>((done) => {
    socket.once("connect", () => done(false));
    socket.once("error", ({ code }: NodeJS.ErrnoException) => done(code === "ECONNREFUSED"));
    // On Linux, the earlier bind has proved that nothing listens. So a timeout there comes from a firewall.
    socket.once("timeout", () => done(process.platform === "linux"));
  }).finally(() => socket.destroy());
}

/**
 * Tells whether a port of 127.0.0.1 is unused. macOS and Windows let a program bind it while another one listens on all
 * addresses, such as an etcd in Docker. A member would then take over the clients of that program.
 */
export const isPortFree = async (port: number): Promise<boolean> =>
  (await canListen(port)) && (await refusesConnections(port));
