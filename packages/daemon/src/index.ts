export { runServer, type UsageOutput } from "./process/run-server.ts";
