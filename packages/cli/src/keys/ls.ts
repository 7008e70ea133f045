import { childrenOf, keyText } from "@quorate/keys";
import { textToBytes } from "../byte-text.ts";
import type { Context } from "../ctl/context.ts";
import { expectArguments } from "../invocation.ts";
import { Exit } from "../io.ts";
import { printAll, wantsJson } from "./output.ts";

export async function listChildren(c: Context): Promise<number> {
  const [prefix = ""] = c.args.length === 0 ? [] : expectArguments(c.args, "one prefix");
  const isJson = wantsJson(c);
  const client = await c.client();
  let start = '{"children":[';
  let comma = "";
  for await (const { children } of childrenOf((request) => client.range(request), textToBytes(prefix))) {
    if (!isJson)
      await printAll(
        c.io,
        children.map(({ key }) => keyText(key)),
        "\n",
      );
    else if (children.length > 0) {
      const items = children.map(({ key, isFolder }) => JSON.stringify({ key: key.toBase64(), isFolder }));
      await printAll(c.io, [start, comma, items.join()]);
      start = "";
      comma = ",";
    }
  }
  if (isJson) await printAll(c.io, [start, "]}\n"]);
  return Exit.success;
}
