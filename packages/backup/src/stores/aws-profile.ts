/** The settings for S3 in a profile of AWS. Its credentials are left to AWS's chain. */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { firstVariable, type TargetLocation, parseLocation, type AwsProfile, type Variables } from "./location.ts";

/** Like `parseLocation`, with the profile. It calls no server. @throws BackupError */
export async function findLocation(typed: string, variables: Variables): Promise<TargetLocation> {
  const location = parseLocation(typed, variables);
  return location.kind === "s3" ? parseLocation(typed, variables, await readProfile(variables)) : location;
}

/** The parser is that of the chain, so the server and the credentials come from the same profile. */
async function readProfile(variables: Variables): Promise<AwsProfile> {
  const first = firstVariable(variables);
  const home = first("HOME", "USERPROFILE") || homeOfAccount();
  const pathOf = (variable: string, name: string): string => {
    const path = first(variable) || `~/.aws/${name}`;
    return path.startsWith("~/") ? join(home, path.slice(2)) : path;
  };
  const configFilepath = pathOf("AWS_CONFIG_FILE", "config");
  const filepath = pathOf("AWS_SHARED_CREDENTIALS_FILE", "credentials");
  if (!existsSync(configFilepath) && !existsSync(filepath)) return {};
  const { parseKnownFiles } = await (await import("../backup-libraries.ts")).loadProviders();
  const sections = await parseKnownFiles({ configFilepath, filepath, ignoreCache: true });
  const profile = sections[first("AWS_PROFILE") || "default"] ?? {};
  const services = sections[`services.${profile["services"]}`];
  const ignoresEndpoint = first("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS") || profile["ignore_configured_endpoint_urls"];
  const endpoint = services?.["s3.endpoint_url"] ?? profile["s3.endpoint_url"] ?? profile["endpoint_url"];
  return {
    endpoint: ignoresEndpoint?.toLowerCase() === "true" ? undefined : endpoint,
    region: profile["region"],
    caFile: profile["ca_bundle"],
    addressingStyle: profile["s3.addressing_style"],
  };
}

/** The user of a container may have no account. */
function homeOfAccount(): string {
  try {
    return homedir();
  } catch {
    return "/";
  }
}
