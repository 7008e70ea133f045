/** The libraries that parse a file of keys. They are a bundle of their own, so that other commands start faster. */
export { printParseErrorCode, visit as visitJson } from "jsonc-parser";
export { Composer, CST, isAlias, isMap, isScalar, isSeq, LineCounter, Parser } from "yaml";
