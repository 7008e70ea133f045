/** Loaded before every test file. */
import fc from "fast-check";
import { testSeed } from "./support/scale.ts";

// By default, fast-check takes its seed from the clock, and creates lists of at most ten elements.
fc.configureGlobal({ seed: testSeed, defaultSizeToMaxWhenMaxSpecified: true });
