export { nodeOfVersion, shippedNode } from "./node-version.ts";
export { test, testLong } from "./small-scale.ts";
export { soak } from "./soak.ts";
