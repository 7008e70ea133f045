import { string } from "../ctl/options.ts";
import type { Option } from "../pflag.ts";

export const identityOption: Option = string(
  "identity",
  "File with the secret key of an encrypted backup, from age-keygen",
);

export const timelineOption: Option = string(
  "history",
  "A timeline from backup list, if the cluster was restored before",
);

/** The flags that choose a state in a continuous backup. */
export const pointOptions: readonly Option[] = [
  string("to-revision", "The last revision to include"),
  string("to-time", 'The time of the state: "10m ago", a local time such as 14:05, or RFC 3339'),
  timelineOption,
  identityOption,
];
