// Plays AWS's services for credentials, an empty bucket, and an HTTP proxy for them. It prints each request to the bucket.
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";

const counts = new Map();

/** The first credentials of each source end after two seconds. */
function issue(source) {
  const count = (counts.get(source) ?? 0) + 1;
  counts.set(source, count);
  const Expiration = new Date(Date.now() + (count === 1 ? 2000 : 3_600_000)).toISOString();
  return { AccessKeyId: `${source}-${count}`, SecretAccessKey: "s", Token: "t", SessionToken: "t", Expiration };
}

const xml = (tree) =>
  typeof tree === "string"
    ? tree
    : Object.entries(tree)
        .map(([name, inner]) => `<${name}>${xml(inner)}</${name}>`)
        .join("");

const used = new Set();

function serveBucket({ headers }, response) {
  const key = /Credential=([^/]+)/.exec(headers.authorization)[1];
  process.stdout.write(`${key}\n`);
  if (!key.endsWith("-1")) return response.end(xml({ ListBucketResult: { Name: "bucket" } }));
  if (used.has(key)) return response.writeHead(400).end(xml({ Error: { Code: "ExpiredToken" } }));
  used.add(key);
  if (key === "profile-1")
    writeFileSync("credentials", "[backup]\naws_access_key_id=profile-2\naws_secret_access_key=s\n");
  return response.writeHead(503, { "retry-after": "3" }).end();
}

createServer((request, response) => {
  const { hostname, pathname } = new URL(request.url, "http://direct");
  if (pathname === "/bucket") serveBucket(request, response);
  else if (pathname === "/container") response.end(JSON.stringify(issue("container")));
  else if (pathname.endsWith("/role")) response.end(JSON.stringify(issue("machine")));
  else if (hostname !== "sts.test") response.end("role");
  else
    response.end(
      xml({ AssumeRoleWithWebIdentityResponse: { AssumeRoleWithWebIdentityResult: { Credentials: issue("pod") } } }),
    );
}).listen(9000, "127.0.0.1", () => process.stdout.write("listening\n"));
