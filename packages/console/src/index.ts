export type { Target } from "./api.ts";
export { ConsoleServer } from "./server.ts";
