/**
 * How much the tests do. The variable TEST_SCALE is `small` by default, and `full` in `npm run soak`.
 *
 * The scale changes rounds, sizes and the versions of etcd. It never changes what a test asserts.
 */

const seedLimit = 2 ** 28;

function readScale(text: string): "small" | "full" {
  if (text === "small" || text === "full") return text;
  throw new Error(`TEST_SCALE must be "small" or "full", not "${text}"`);
}

function readSeed(text: string): number {
  if (/^\d+$/.test(text) && Number(text) < seedLimit) return Number(text);
  throw new Error(`TEST_SEED must be a whole number below ${seedLimit}, not "${text}"`);
}

const scale = readScale(process.env["TEST_SCALE"] || "small");

/** The first seed of all random rounds. It is 1, unless the variable TEST_SEED chooses another one. */
export const testSeed: number = readSeed(process.env["TEST_SEED"] || "1");

/** Returns the value for the scale of this run. */
export function scaled<T>(small: T, full: T): T {
  return scale === "small" ? small : full;
}

/** Returns a seed for each round, from {@link testSeed} on. The arguments are numbers of rounds. */
export function seeds(small: number, full: number): number[] {
  return Array.from({ length: scaled(small, full) }, (_, round) => testSeed + round);
}

export const allEtcdVersions: readonly string[] = ["etcd-3.4", "etcd-3.5", "etcd-3.6", "etcd-3.7"];

/** For a test that repeats with each version of etcd. The small scale has the oldest and the newest. */
export const etcdVersions: readonly string[] = scaled(["etcd-3.4", "etcd-3.7"], allEtcdVersions);
