/** AWS's chain of credentials against mocks, in a network without a route out. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ownBinary, type Program, Scope } from "../support/index.ts";
import { canHaveOwnNetwork, type Machine, OwnNetwork } from "../support/own-network.ts";

describe.runIf(canHaveOwnNetwork)("credentials of AWS", () => {
  const scope = new Scope();
  const url = "http://127.0.0.1:9000";
  let machine: Machine;
  let mock: Program;

  beforeAll(async () => {
    machine = await new OwnNetwork(scope).add("agent");
    writeFileSync(join(machine.home, "token"), "a token of the pod");
    writeFileSync(
      join(machine.home, "credentials"),
      "[backup]\naws_access_key_id=profile-1\naws_secret_access_key=s\n",
    );
    mock = machine.spawn(process.execPath, join(import.meta.dirname, "aws-mock.mjs"));
    await mock.waitForOutput(/listening/, 60_000);
  });
  afterAll(() => scope.close());

  async function said(variables: string, ...command: string[]): Promise<string> {
    const all = [`HOME=${machine.home}`, `AWS_ENDPOINT_URL_S3=${url}`, `AWS_EC2_METADATA_SERVICE_ENDPOINT=${url}`];
    const args = [...all, ...variables.split(" "), process.execPath, ...command, "s3://bucket"];
    return (await machine.run("env", "-i", ...args)).stderr;
  }

  const list = [ownBinary("quoratectl"), "backup", "list"];
  const pod = `AWS_WEB_IDENTITY_TOKEN_FILE=token AWS_ROLE_ARN=arn:aws:iam::1:role/backup AWS_ENDPOINT_URL_STS=http://sts.test HTTP_PROXY=${url}`;

  test.each([
    ["profile", "AWS_PROFILE=backup AWS_SHARED_CREDENTIALS_FILE=credentials"],
    ["container", `AWS_CONTAINER_CREDENTIALS_FULL_URI=${url}/container`],
    ["machine", "AWS_REGION=eu-west-1"],
    ["pod", pod],
  ])("a command takes the credentials of a %s, and renews them when they end", async (source, variables) => {
    expect(await said(variables, ...list)).toMatch(/^Error: s3:\/\/bucket has no backup/);
    await mock.waitForOutput(new RegExp(`${source}-2`));
  });

  test("a command calls the server that its profile names", async () => {
    const profile = `[default]\nendpoint_url=${url}\naws_access_key_id=minio\naws_secret_access_key=s\n`;
    writeFileSync(join(machine.home, "config"), profile);
    expect(await said("AWS_ENDPOINT_URL_S3= AWS_CONFIG_FILE=config", ...list)).toContain("has no backup");
    await mock.waitForOutput(/minio/);
  });

  test("quorate init, which is another bundle, has the chain too", async () => {
    expect(await said(pod, ownBinary("quorate"), "init", "--insecure", "--peers=agent", "--from")).toMatch(
      /^Error: .*has no backup/,
    );
  });

  test("without any credentials, a command says where it has looked", async () => {
    expect(await said("AWS_EC2_METADATA_DISABLED=true", ...list)).toMatch(
      /found no credentials.*\nSet AWS_ACCESS_KEY_ID/,
    );
  });
});
