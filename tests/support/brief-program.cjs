// At the small scale, Node loads this file before each program of a test; see `brief-runs.ts`.
if (process.version.startsWith("v20.")) {
  // A member lowers V8's budget, unless Node has got one. This is the default, so the code caches stay valid.
  process.execArgv.push("--interrupt-budget=67584");
  if (/\b(npm|npm-cli\.js|tsc|jest\.js)$/.test(process.argv[1] ?? ""))
    require("node:v8").setFlagsFromString("--interrupt-budget=1000000");
}
