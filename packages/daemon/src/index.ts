export { flagsLauncher, type Launcher } from "./launcher.ts";
export { runServer, type UsageOutput } from "./process/run-server.ts";
