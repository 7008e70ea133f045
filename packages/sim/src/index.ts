export { invariants } from "./invariants/catalogue.ts";
export { keyBytes, KeyValueModel, type ModelChange, type ModelVersion } from "./invariants/key-value-model.ts";
export { drive } from "./time/drive.ts";
export { drawPlan, faultKinds, type RunPlan, type SeedRunRequest } from "./plan.ts";
export { type Steppable, type RunResult, SeedRun } from "./seed-run.ts";
