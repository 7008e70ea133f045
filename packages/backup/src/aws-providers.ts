// A bundle loses the named exports of a CommonJS package that is imported with `await import(…)` directly.
export { defaultProvider } from "@aws-sdk/credential-provider-node";
export { parseKnownFiles } from "@smithy/core/config";
