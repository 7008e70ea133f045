// Starts the bundle of quoratectl.ts. Scripts call this command often, so its start must be short.
import { runCached } from "../code-cache.ts";

runCached(`${import.meta.dirname}/quoratectl.cjs`);
