// Import this file only with `await import(…)`. It is a bundle of its own, so that quoratectl starts without it.
export { parseXml } from "@rgrove/parse-xml";
export { Decrypter, Encrypter } from "age-encryption";
export { AwsV4Signer } from "aws4fetch";
