import { expect, test } from "vitest";
import { certificateHint } from "./connect-errors.ts";

const own = { validFrom: "Jan  1 00:00:00 2020 GMT", validTo: "Jan  1 00:00:00 2022 GMT", issuer: "O=x\nCN=ca" };

test.each([
  ["tls: sslv3 alert certificate expired", 2023, own, "expired at 2022-01-01"],
  ["read ECONNRESET", 2023, own, "expired at 2022-01-01"],
  ["the connection was closed", 2019, own, "valid only from 2020-01-01"],
  ["tls: sslv3 alert certificate expired", 2021, own, "the server's clock"],
  ["tls: tlsv1 alert unknown ca", 2021, own, "(O=x, CN=ca)"],
  ["tls: sslv3 alert bad certificate", 2021, own, "its log says why"],
  ["tls: tlsv13 alert certificate required", 2021, undefined, "this client has none"],
  ["the connection was closed", 2021, own, undefined],
  ["the connection was closed", 2021, undefined, undefined],
  ["certificate has expired", 2023, own, undefined],
  ["connect ECONNREFUSED", 2023, own, undefined],
])("the hint for '%s' in the year %i (%#)", (reason, year, certificate, hint) => {
  expect(certificateHint(reason, certificate, Date.UTC(year))).toEqual(hint && expect.stringContaining(hint));
});
