import { crc32cUpdate, utf8Encode } from "@quorate/base";
import { subjectText, type Validity } from "@quorate/platform";
import type { CertificateWatch } from "../tls/certificate-watch.ts";
import type { MetricsWriter, Sample } from "./exposition.ts";

/** The expiry of each certificate in use, and the state of the cluster key. */
export function certificateMetrics(w: MetricsWriter, watch: CertificateWatch): void {
  const { ring } = watch;
  const seconds = (field: keyof Validity): Sample[] =>
    watch.certificates().map((watched) => {
      const { side, file, certificate } = watched;
      return [
        { side, file, subject: subjectText(certificate), serial: certificate.serialNumber },
        watched[field] / 1000,
      ];
    });
  w.own("quorate_tls_certificate_expiry_timestamp_seconds", seconds("endMs"));
  w.own("quorate_tls_certificate_lifetime_seconds", seconds("lifetimeMs"));
  const earliest = [true, false].flatMap((isSoon) =>
    watch.clients
      .list(isSoon)
      .slice(0, 1)
      .map(({ endMs }): Sample => [{ soon: `${isSoon}` }, endMs / 1000]),
  );
  w.own("quorate_client_certificate_expiry_timestamp_seconds", earliest);
  w.own("quorate_tls_files_refused", Number(watch.areFilesRefused));
  const generations = ring?.generations() ?? [];
  const each = (field: "signs" | "clients"): Sample[] =>
    generations.map((one) => [{ fingerprint: one.fingerprint, generation: `${one.number}` }, Number(one[field])]);
  w.own("quorate_cluster_key_signs", each("signs"));
  w.own("quorate_cluster_key_clients", each("clients"));
  const revocations = ring?.revocations().toSorted() ?? [];
  w.own("quorate_cluster_key_revocations_checksum", crc32cUpdate(0, utf8Encode(revocations.join())));
  w.own("quorate_cluster_key_file_refused", Number(ring?.isFileRefused === true));
}
