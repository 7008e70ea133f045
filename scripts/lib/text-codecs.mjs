// The bundles of the libraries take these classes from here, because Jest's jsdom has no such globals.
export { TextDecoder, TextEncoder } from "node:util";
