import { testSecuredUpgrade } from "./secured-upgrade.ts";

testSecuredUpgrade("b8a1d962", "plain");
testSecuredUpgrade("911ef1ac", "plain");
testSecuredUpgrade("52c47564", "encrypted");
testSecuredUpgrade("bf08261d", "encrypted");
testSecuredUpgrade("0745835f", "encrypted");
testSecuredUpgrade("c88a8a48", "encrypted");
testSecuredUpgrade("f03ff5d2", "encrypted");
