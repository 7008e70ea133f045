/** `@quorate/client/protocol`: the paths and codecs of all calls, for those that `Client` has no method for. */
export * from "@quorate/api/protocol";
