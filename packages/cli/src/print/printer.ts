/** Prints a response in the format of `--write-out`. */
import type { Io } from "../io.ts";
import { FieldWriter } from "./fields.ts";
import type { TextTable } from "./rows.ts";
import { SimpleWriter } from "./simple.ts";
import { asciiTable } from "./table.ts";
import { unsupportedFormat } from "./unsupported.ts";

/** One response in each of its formats. It lacks those that etcdctl does not support for this response. */
export interface Printout {
  readonly simple: (writer: SimpleWriter) => void;
  readonly json: (isHex: boolean) => string;
  readonly fields?: ((writer: FieldWriter) => void) | undefined;
  readonly table?: () => TextTable;
  readonly protobuf?: () => Uint8Array;
}

/** @throws CommandError if the response lacks the format. That happens after the request, as in etcdctl. */
export type Printer = (printout: Printout) => void;

/** Returns undefined if `form`, the value of `--write-out`, is unknown. */
export function makePrinter(
  form: string,
  io: Pick<Io, "out" | "err">,
  isHex: boolean,
  valueOnly: boolean,
): Printer | undefined {
  const unsupported = (): never => unsupportedFormat(form);
  switch (form) {
    case "simple":
      return ({ simple }) => simple(new SimpleWriter(io, isHex, valueOnly));
    case "json":
      return ({ json }) => io.out(`${json(isHex)}\n`);
    case "fields":
      return ({ fields = unsupported }) => fields(new FieldWriter(io, isHex));
    case "table":
      return ({ table = unsupported }) => {
        const { header, rows } = table();
        io.out(asciiTable(header, rows));
      };
    case "protobuf":
      return ({ protobuf = unsupported }) => io.out(protobuf());
    default:
      return undefined;
  }
}
