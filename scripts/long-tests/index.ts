export { testSeed } from "../../tests/support/index.ts";
export { runFiles, shuffled } from "./schedule.ts";
