// Writes through each endpoint until SIGTERM. Then it prints the number of writes, and the errors.
const [library, credentials, ...endpoints] = process.argv.slice(2);
const { connect } = await import(library);

const result = { writes: 0, errors: [] };
let isOver = false;
process.on("SIGTERM", () => {
  isOver = true;
});

async function write(endpoint) {
  const etcd = connect({ endpoints: endpoint, credentials, followMembers: false, timeoutMs: 20_000 });
  for (let count = 0; !isOver; count++) {
    try {
      await etcd.keyspace("load/").put(`${endpoint}/${count}`, "");
      if (result.writes++ === 0) process.stdout.write("writing\n");
    } catch (error) {
      result.errors.push(error.message);
    }
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  await etcd.close();
}

await Promise.all(endpoints.map(write));
process.stdout.write(`${JSON.stringify(result)}\n`);
