// An entry of its own, because it loads a library. Import it only when a cluster key is in use.
export { createGeneration } from "./certificates.ts";
export { ClientTrust, toldTrustOf } from "./client-trust.ts";
export { clientCredentials, keyPolicy, materialFor, memberCredentials, rootCredentials } from "./credentials.ts";
export { overwriteOf, readIssued } from "./issued-files.ts";
export {
  type ClusterKey,
  clusterKeyText,
  exposureOf,
  fingerprintOf,
  isReadableByAll,
  newest,
  parseClusterKey,
  readClusterKey,
  revocationsOf,
  withRevocation,
} from "./key-file.ts";
export { KeyRing } from "./key-ring.ts";
export { certificateRevocation, revocationText, userRevocation } from "./revocations.ts";
export { nextStep, rotated, type RotationStep, rotationSteps } from "./rotation.ts";
export { credentialPaths, saveCredentials, saveKey, saveNewKey } from "./saving.ts";
