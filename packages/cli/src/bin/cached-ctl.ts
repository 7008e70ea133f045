// Starts the bundle of quoratectl.ts. Scripts call this command often, so its start must be short.
import { runCached } from "@quorate/platform/code-cache";

runCached(`${import.meta.dirname}/quoratectl.cjs`);
