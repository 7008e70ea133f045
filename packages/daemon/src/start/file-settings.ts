import { readCommand, ValueError } from "@quorate/config";

/** Returns those of some flags that the configuration file of a member sets, as text. @throws ValueError */
export async function settingsInFile(
  path: string,
  wanted: readonly { readonly name: string }[],
): Promise<ReadonlyMap<string, string>> {
  const { parseYaml } = await import("@quorate/config/yaml");
  let settings: Map<string, string> | undefined;
  const command = readCommand(["--config-file", path], {
    parseYaml,
    completeFlags: (flags) => {
      const given = wanted.filter((flag) => flags.isGiven(flag));
      settings = new Map(given.map((flag) => [flag.name, flags.texts(flag).join()]));
      // This ends the reading, because the other settings need not fit this machine.
      return { flag: "--config-file", message: "" };
    },
  });
  if (settings !== undefined) return settings;
  throw new ValueError(`--config-file: ${command.kind === "refused" ? command.problems[0]?.message : path}`);
}
