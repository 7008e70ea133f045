// The packed client has this in a file of its own, so that a bundler leaves it out unless a program uses it.
export * from "@quorate/api/protocol";
