/** The libraries that parse or write a file of keys. They are a bundle of their own, so that other commands start faster. */
export { printParseErrorCode, visit as visitJson } from "jsonc-parser";
export { Composer, CST, Document, isAlias, isMap, isScalar, isSeq, LineCounter, Parser } from "yaml";
