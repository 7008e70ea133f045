// At the small scale, Node loads this file before each program of a test; see `brief-runs.ts`.
if (process.version.startsWith("v20.")) {
  // A member makes V8 optimize earlier, unless Node has this option. The value is V8's default, so code caches stay valid.
  process.execArgv.push("--interrupt-budget=67584");
  if (/\b(npm|npm-cli\.js|tsc|jest\.js)$/.test(process.argv[1] ?? ""))
    require("node:v8").setFlagsFromString("--interrupt-budget=1000000");
}
