/** The last release. The earlier ones have their own file, which the gate does not run. */
import { testSecuredUpgrade } from "./secured-upgrade.ts";

testSecuredUpgrade("2e058788", "encrypted");
