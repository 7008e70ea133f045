import type { Option } from "../pflag.ts";

export const string = (name: string, help: string, fallback = ""): Option => ({ name, kind: "string", fallback, help });
/** Defines an option in which every character counts, such as a key or a password. */
export const exact = (name: string, help: string, fallback = ""): Option => ({
  ...string(name, help, fallback),
  isExact: true,
});
export const bool = (name: string, fallback: string, help: string): Option => ({ name, kind: "bool", fallback, help });
