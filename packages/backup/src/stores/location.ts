/** Where a target is: the text of the user, and AWS's variables and profile. */
import { cleanSetting, doubtfulPart, typedVariableName } from "@quorate/base";
import { BackupError } from "../errors.ts";
import { type Proxies, readProxies } from "./proxies.ts";

export type Variables = Readonly<Record<string, string | undefined>>;

/** From AWS's files. The variables outrank each of these. */
export type AwsProfile = Partial<
  Readonly<Record<"endpoint" | "region" | "caFile" | "addressingStyle", string | undefined>>
>;

/** The result returns the first of some variables that is not empty. */
export const firstVariable =
  (variables: Variables) =>
  (...names: string[]): string =>
    names.map((one) => cleanSetting(variables[typedVariableName(variables, one)] ?? "")).find(Boolean) ?? "";

export interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface S3Location {
  readonly kind: "s3";
  readonly name: string;
  /** Without a slash at its end. */
  readonly bucketUrl: string;
  /** Has the bucket in the host if that is possible. It is for a server that refuses the bucket in the path. */
  readonly virtualUrl: string;
  /** Empty, or with a slash at its end. */
  readonly prefix: string;
  readonly region: string;
  /** Undefined if the variables have none. AWS's chain of providers is asked then. */
  readonly credentials: AwsCredentials | undefined;
  readonly proxies: Proxies;
  /** Empty for the CAs of the system. */
  readonly caFile: string;
}

export type TargetLocation = { readonly kind: "folder"; readonly name: string } | S3Location;

const forms = "A target is a folder, or s3://bucket/prefix. For a server other than AWS, also set AWS_ENDPOINT_URL.";

function serverUrlOf(region: string, endpoint: string): string {
  if (endpoint === "") return `https://s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
  if (/^https?:\/\/[^?#@\s]+$/i.test(endpoint) && URL.canParse(endpoint)) return endpoint.replace(/\/+$/, "");
  throw new BackupError(
    "AWS_ENDPOINT_URL, or endpoint_url in the profile, is not the URL of a server",
    "Write it like https://s3.example.com:9000.",
  );
}

function s3Location(name: string, variables: Variables, profile: AwsProfile): S3Location {
  const first = firstVariable(variables);
  const [bucket = "", ...path] = name.slice("s3://".length).split("/");
  if (!/^\w[\w.-]*$/.test(bucket)) throw new BackupError(`${JSON.stringify(bucket)} is no name of a bucket`, forms);
  if (path.some((part) => /^\.\.?$/.test(part))) throw new BackupError(`${name} has "." or ".." in its prefix`, forms);
  const region = first("AWS_REGION", "AWS_DEFAULT_REGION") || profile.region || "us-east-1";
  if (!/^[\w-]+$/.test(region))
    throw new BackupError(`AWS_REGION, or region in the profile, is no name of a region: ${JSON.stringify(region)}`);
  const secret = (variable: string): string => {
    const value = first(variable);
    if (/^[ -~]+$/.test(value)) return value;
    throw new BackupError(
      `${variable} ${value === "" ? "is not set" : "has characters that are not printable ASCII"}`,
      "Set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For a profile or a role, set none of them.",
    );
  };
  const endpoint = first("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL") || (profile.endpoint ?? "");
  const server = serverUrlOf(region, endpoint);
  const pathUrl = `${server}/${bucket}`;
  // A wildcard certificate does not cover names with dots, and an IP address has no subdomains.
  const inHost = server.replace("://", `://${bucket}.`);
  const virtualUrl = /^[a-z\d-]+$/.test(bucket) && URL.canParse(inHost) ? inHost : pathUrl;
  return {
    kind: "s3",
    name,
    bucketUrl: endpoint === "" || profile.addressingStyle === "virtual" ? virtualUrl : pathUrl,
    virtualUrl,
    prefix: path.map((part) => part && `${part}/`).join(""),
    region,
    credentials:
      first("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY") === ""
        ? undefined
        : {
            accessKeyId: secret("AWS_ACCESS_KEY_ID"),
            secretAccessKey: secret("AWS_SECRET_ACCESS_KEY"),
            ...(first("AWS_SESSION_TOKEN") !== "" && { sessionToken: secret("AWS_SESSION_TOKEN") }),
          },
    proxies: readProxies(first),
    caFile: first("AWS_CA_BUNDLE") || (profile.caFile ?? ""),
  };
}

/** @throws BackupError */
export function parseLocation(typed: string, variables: Variables, profile: AwsProfile = {}): TargetLocation {
  const name = cleanSetting(typed);
  if (name === "") throw new BackupError("the target is empty", forms);
  const doubt = doubtfulPart(name);
  if (doubt !== undefined) throw new BackupError(`the target ${JSON.stringify(name)} contains ${doubt}`, forms);
  if (/^s3:\/\//i.test(name)) return s3Location(name, variables, profile);
  // A mistyped URL must not become a local folder.
  if (/^(\w{2,}:|s3\/\/)/i.test(name)) throw new BackupError(`${JSON.stringify(name)} is not a target`, forms);
  return { kind: "folder", name };
}
