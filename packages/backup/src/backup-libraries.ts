// Import this file only with `await import(…)`. It is a bundle of its own, so that quoratectl starts without it.
import type * as providers from "./aws-providers.ts";

export { parseXml } from "@rgrove/parse-xml";
export { Decrypter, Encrypter } from "age-encryption";
export { AwsV4Signer } from "aws4fetch";
export { Agent as BaseAgent } from "agent-base";
export { HttpProxyAgent } from "http-proxy-agent";
export { HttpsProxyAgent } from "https-proxy-agent";

export function loadProviders(): Promise<typeof providers> {
  // The warning is about later versions of the library, but users get the bundled one.
  process.env["AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED"] ??= "true";
  return import("./aws-providers.ts");
}
