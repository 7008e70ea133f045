/** Flags that several commands declare alike. */

export const yesOption = ["yes", "bool", "false", "Do not ask", { letter: "y" }] as const;

export const maxTxnOpsOption = ["max-txn-ops", "uint", "128", "Maximum number of keys in a transaction"] as const;
