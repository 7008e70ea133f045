/** An IP address as `tls.serverName`. Newer versions of Node, Bun and Deno refuse to send it in the handshake. */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { connect, createServer, type TLSSocket } from "node:tls";
import { toNodeTls } from "@quorate/client";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, expect, test } from "vitest";

const certificates = new Certificates();
afterAll(() => certificates.remove());
certificates.createCa("ca");
certificates.certificate("server", { names: "IP:192.0.2.7,IP:2001:db8::7,IP:127.0.0.1,DNS:member.example,DNS:*.etcd" });

/** Returns the name that the server has received. */
async function handshake(serverName: string): Promise<unknown> {
  const server = createServer({ cert: certificates.read("server.pem"), key: certificates.read("server.key") });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const accepted = new Promise<TLSSocket>((resolve) => server.once("secureConnection", resolve));
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: "127.0.0.1", port, ...toNodeTls({ ca: certificates.read("ca.pem"), serverName }) });
  try {
    await once(socket, "secureConnect");
    return (await accepted).on("error", () => undefined).servername;
  } finally {
    socket.destroy();
    server.close();
  }
}

test.each(["192.0.2.7", "2001:db8::7", "[2001:db8:0::7]"])(
  "the address %s as serverName is compared with the certificate, but not sent",
  async (address) => {
    expect(await handshake(address)).toBe(false);
  },
);

test("a certificate without the address in serverName is refused, although it is valid for the endpoint", async () => {
  await expect(handshake("192.0.2.8")).rejects.toThrow("192.0.2.8");
});

test("a host name as serverName is sent", async () => {
  expect(await handshake("member.example")).toBe("member.example");
});

test("the client accepts a certificate for *.etcd for exactly one label", async () => {
  expect(await handshake("m1.etcd")).toBe("m1.etcd");
  await expect(handshake("a.m1.etcd")).rejects.toThrow("a.m1.etcd");
});
