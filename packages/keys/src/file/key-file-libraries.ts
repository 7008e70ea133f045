/** The libraries that parse a file of keys. They are a bundle of their own, so that other commands start faster. */
export { printParseErrorCode, visit as visitJson } from "jsonc-parser";
export { isAlias, isMap, isScalar, isSeq, LineCounter, parseAllDocuments } from "yaml";
