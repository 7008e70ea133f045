/** The last release. The earlier ones have their own file, which the gate does not run. */
import { testSecuredUpgrade } from "./secured-upgrade.ts";

testSecuredUpgrade("c88a8a48", "encrypted");
