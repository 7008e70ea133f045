/**
 * Tests all items at the same time, and returns the first one that passes, without waiting for the other tests.
 * Undefined if none passes. Rejects if a test rejects before that.
 */
export function findFastest<Item>(
  items: readonly Item[],
  passes: (item: Item) => Promise<boolean>,
): Promise<Item | undefined> {
  return new Promise((resolve, reject) => {
    const tests = items.map(async (item) => {
      if (await passes(item)) resolve(item);
    });
    Promise.all(tests).then(() => resolve(undefined), reject);
  });
}
