export { type CertificateOptions, Certificates } from "./certificates.ts";
export { DnsServer } from "./dns-server.ts";
export { RotatingFile } from "../rotating-file.ts";
