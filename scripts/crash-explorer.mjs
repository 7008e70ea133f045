// npm run crash-explorer -- [--run NAME] [--full] [--seed N] [--image TEXT]: simulates power cuts at every disk
// operation of recorded runs, and starts a member from what is left.
import { crashExplorer } from "@quorate/crash";

process.exitCode = await crashExplorer(process.argv.slice(2), console.log, () => performance.now());
