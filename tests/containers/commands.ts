/** What the tests of the chart share: the commands of the documents, and the refusals of the jobs. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { repositoryRoot } from "../support/index.ts";
import type { Host } from "./host.ts";

export const patient = { timeoutMs: 180_000, intervalMs: 1000 } as const;
export const read = (path: string): string => readFileSync(join(repositoryRoot, path), "utf8");

/**
 * Returns a block of commands of a page. The stand-in for the kubelet serves no `kubectl exec`. Kubernetes before 1.34
 * ignores `minReadySeconds` of the chart, so the tests do without it.
 */
export function commandsOf(page: string, heading: string, block = 0): string {
  const section = read(`docs/${page}.md`).split(`\n## ${heading}\n`)[1]?.split("\n## ")[0] ?? "";
  const script = [...section.matchAll(/```sh\n(.*?)```/gs)][block]?.[1] ?? expect.fail(`no commands in ${heading}`);
  return script
    .replaceAll(/kubectl exec (?:-it )?(\S+) --/g, "podman exec $1")
    .replace("quorate recover", "$& --yes")
    .replace("helm install", "$& --set minReadySeconds=0")
    .replaceAll("registry.example.com/", "")
    .replaceAll("s3://bucket/", "/backup/")
    .replace("--set backup.secret", "--set backup.claim=backup $&");
}

/** Expects that a command fails because of a hook. Returns the log of the hook's last pod. */
export async function refusalOf(host: Host, hook: string, command: Promise<unknown>): Promise<string> {
  await expect(command).rejects.toThrow(new RegExp(`ended with 1:.*${hook}`, "s"));
  return await host.run(`cat "$(ls -t ~/logs/${hook}-* | head -n 1)"`);
}
