export { clientTlsOptions } from "./client.ts";
export { type TlsFileEvents, type TlsFileNames, TlsFiles } from "./files.ts";
export { distrustedEvent, TlsGate, type TlsGateOptions } from "./gate.ts";
export { dialFailure } from "./handshake-errors.ts";
export { type OwnCertificate, ownCertificate } from "./own-certificate.ts";
export { keyPairProblem, parseCertificates, pemText } from "./pem.ts";
export type { CertificateInUse, TlsMaterial, TlsPolicy, TlsVersions } from "./policy.ts";
export { readSystemAuthorities, systemAuthorities } from "./system-authorities.ts";
export { temporaryPolicy } from "./temporary-policy.ts";
