import { loadCached } from "@quorate/platform/code-cache";
import { extendAddressAttempts } from "@quorate/platform/tcp";
import { versionText } from "@quorate/config/version";
import { stopWithDev } from "../dev/parent.ts";
import { endProcess } from "../exit.ts";
import { obeySignalsAsFirstProcess } from "../first-process.ts";
import { ignoreSignals } from "../ignored-signals.ts";
import type * as member from "./member.ts";

/** Loads only the modules that the command needs, so that `--version` answers at once. */
async function main(args: readonly string[]): Promise<number> {
  const [first] = args;
  if (args.length === 1 && /^-{0,2}version$/.test(first ?? "")) {
    process.stdout.write(versionText({ nodeVersion: process.version, platform: process.platform, arch: process.arch }));
    return 0;
  }
  if (first === "help")
    return await main([...args.slice(1, 2).filter((word) => !/^(help|version)$/.test(word)), "--help"]);
  if (first === "dev") return (await import("../dev/main.ts")).runDev(args.slice(1));
  if (first === "console") return (await import("../console.ts")).runConsole(args.slice(1));
  if (first === "init" || first === "recover") return (await import("../lifecycle/main.ts")).runLifecycle(args);
  if (first === "check") return (await import("../check/main.ts")).runCheck(args.slice(1));
  if (first === "kubernetes") return (await import("../kubernetes/main.ts")).runKubernetes(args.slice(1));
  if (first === "gateway") return (await import("../proxy/gateway.ts")).runGateway(args.slice(1));
  if (first === "grpc-proxy") return (await import("../proxy/grpc-proxy.ts")).runGrpcProxy(args.slice(1));
  if (/^(?!start$|join$)[a-z][\w-]*$/i.test(first ?? "")) {
    process.stderr.write((await import("../suggestion.ts")).unknownCommandText("quorate", args, 0, []));
    return 1;
  }
  const { exports, save } = loadCached(`${import.meta.dirname}/member.cjs`);
  return (exports as typeof member).runMember(args, save);
}

// A requested shutdown is not a failure, so its exit code is 0.
obeySignalsAsFirstProcess(0);
ignoreSignals();
extendAddressAttempts();
stopWithDev();
endProcess(await main(process.argv.slice(2)));
