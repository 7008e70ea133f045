export { recordCosts } from "./costs.ts";
export { test, testLong } from "./small-scale.ts";
export { soak } from "./soak.ts";
