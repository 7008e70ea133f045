export {
  type ConnectionAdmission,
  ConnectionBudget,
  countedConnection,
  peerConnectionsMax,
} from "./connection-budget.ts";
export { decodeText } from "./decode-text.ts";
export { withoutTrailingSeparator } from "./directory-path.ts";
export { unmountedVolumeOf } from "./fstab.ts";
export { hostName, localAddresses, localNetworks, stateHome } from "./host.ts";
export { PinnedDisk } from "./pinned-disk.ts";
export { HttpConnections } from "./http-connections.ts";
export { InputBudget } from "./input-budget.ts";
export { isJournal } from "./journal.ts";
export { logDescriptorOf } from "./log-output.ts";
export { mapKeyOf } from "./map-key.ts";
export * from "./names/index.ts";
export * from "./node-clock.ts";
export * from "./node-disk.ts";
export * from "./node-random.ts";
export { oneByOne } from "./one-by-one.ts";
export { Port, type PortHandlers } from "./port.ts";
export * from "./process-facts.ts";
export { notifyReady, notifyStarted, ServiceManager } from "./service-manager.ts";
export * from "./small-files.ts";
export * from "./tls/index.ts";
export { LogOutputs, type LogStyle, ZapLogger } from "./zap-logger.ts";
export * from "./cpu-shortage.ts";
export * from "./memory-limit.ts";
export type { Rotation } from "./rotating-file.ts";
export { delayV8Settings, limitYoungGeneration, tuneV8 } from "./v8-settings.ts";
export { onBytesPassed } from "./passing-bytes.ts";
