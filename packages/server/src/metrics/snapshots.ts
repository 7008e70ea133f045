import { type DatabaseSink, hexId, type MemberId } from "@quorate/base";
import type { OutgoingDatabase, PeerLink } from "@quorate/member";
import type { Message } from "@quorate/raft";
import { ByMember } from "./by-member.ts";
import { exponentialBounds, Histogram, type MetricsWriter, type Sample } from "./exposition.ts";

const transferBounds = exponentialBounds(0.1, 2, 10);

/** Snapshot databases sent to one member, or received from it. */
class Transfers {
  inFlight = 0;
  done = 0;
  failed = 0;
  readonly seconds: Histogram = new Histogram(transferBounds);
  #startedMs = 0;

  start(): void {
    this.inFlight += 1;
    this.#startedMs = performance.now();
  }

  end(ok: boolean): void {
    if (this.inFlight === 0) return;
    this.inFlight -= 1;
    if (ok) {
      this.done += 1;
      this.seconds.observe((performance.now() - this.#startedMs) / 1000);
    } else this.failed += 1;
  }
}

/** Counts and measures the snapshot databases sent to other members and received from them. */
export class SnapshotMetrics {
  readonly #sent: ByMember<Transfers> = new ByMember(() => new Transfers());
  readonly #received: ByMember<Transfers> = new ByMember(() => new Transfers());
  readonly #reads: Histogram = new Histogram(exponentialBounds(0.01, 2, 17));
  readonly #saves: Histogram = new Histogram(transferBounds);

  /** Wraps a link to measure the databases sent through it. */
  watching(link: PeerLink): PeerLink {
    return {
      addPeer: (id, urls) => link.addPeer(id, urls),
      updatePeer: (id, urls) => link.updatePeer(id, urls),
      removePeer: (id) => link.removePeer(id),
      send: (messages) => link.send(messages),
      activeSince: (id) => link.activeSince(id),
      dialError: (id) => link.dialError?.(id),
      isReachedBy: (id) => link.isReachedBy?.(id) ?? true,
      sendSnapshot: (message, database) => this.#send(link, message, database),
    };
  }

  #send(link: PeerLink, message: Message, database: OutgoingDatabase): void {
    const startedMs = performance.now();
    this.#sent.of(message.to).start();
    link.sendSnapshot(message, {
      size: database.size,
      isFramed: database.isFramed,
      chunks: () => database.chunks(),
      close: () => {
        this.onDatabaseRead(performance.now() - startedMs);
        database.close();
      },
    });
  }

  /** Called after a snapshot for a peer or for a client. */
  onDatabaseRead(ms: number): void {
    this.#reads.observe(ms / 1000);
  }

  /** Called when a sent database has arrived or failed. */
  onSent(id: MemberId, ok: boolean): void {
    this.#sent.get(id)?.end(ok);
  }

  /** Wraps a sink to measure the database written to it. */
  receiving(from: MemberId, sink: DatabaseSink): DatabaseSink {
    const transfers = this.#received.of(from);
    const startedMs = performance.now();
    transfers.start();
    return {
      write: (...chunks) => sink.write(...chunks),
      commit: async () => {
        await sink.commit();
        this.#saves.observe((performance.now() - startedMs) / 1000);
        transfers.end(true);
      },
      abort: () => {
        transfers.end(false);
        sink.abort();
      },
    };
  }

  write(w: MetricsWriter): void {
    writeDirection(w, "send", "To", this.#sent);
    writeDirection(w, "receive", "From", this.#received);
    w.histogram(
      "etcd_disk_backend_snapshot_duration_seconds",
      "How long a snapshot for a peer or a client kept the database open.",
      [[{}, this.#reads]],
    );
    w.histogram(
      "etcd_snap_db_save_total_duration_seconds",
      "Time to receive a snapshot's database and store it on disk.",
      [[{}, this.#saves]],
    );
  }
}

function writeDirection(
  w: MetricsWriter,
  verb: "send" | "receive",
  label: "To" | "From",
  all: ByMember<Transfers>,
): void {
  const name = `etcd_network_snapshot_${verb}`;
  const direction = `${label.toLowerCase()} each peer`;
  const samples = <Value>(value: (transfers: Transfers) => Value): Sample<Value>[] =>
    all.entries().map(([id, transfers]) => [{ [label]: hexId(id) }, value(transfers)]);
  w.metric(
    `${name}_inflights_total`,
    "gauge",
    `Snapshot transfers ${direction} that are running now.`,
    samples((t) => t.inFlight),
  );
  w.metric(
    `${name}_success`,
    "counter",
    `Snapshot transfers ${direction} that were completed.`,
    samples((t) => t.done),
  );
  w.metric(
    `${name}_failures`,
    "counter",
    `Snapshot transfers ${direction} that failed.`,
    samples((t) => t.failed).filter(([, count]) => count > 0),
  );
  w.histogram(
    `${name}_total_duration_seconds`,
    `Time for a complete snapshot transfer ${direction}.`,
    samples((t) => t.seconds),
  );
}
