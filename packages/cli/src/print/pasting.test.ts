import { execFileSync } from "node:child_process";
import { editText, shellCommand } from "@quorate/api";
import { expect, test } from "vitest";

const wordsIn = (text) =>
  execFileSync("sh", ["-c", `printf '%s\\0' ${text}`], { encoding: "utf8" })
    .split("\0")
    .slice(0, -1);

test.skipIf(process.platform === "win32")("a shell reads the words of a printed command as they were given", () => {
  const words = ["", "rack 1", "it's", "$(echo x)", "`echo x`", "a;b", "*", "~", "#", "a\nb", "http://[::1]:2380", "ä"];
  expect(wordsIn(shellCommand(...words))).toEqual(words);
  const edit = { action: "add", member: "$HOME", peerUrls: ["http://a:1"], zone: "it's east" };
  expect(wordsIn(editText(edit))).toEqual(["--add", "$HOME=http://a:1@it's east"]);
});
