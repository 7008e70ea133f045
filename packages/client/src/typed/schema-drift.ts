/**
 * Finds schemas that change their own results, such as one that multiplies by 100. A program that reads such a value and
 * writes it back changes it each time. Standard Schema has no inverse, so the client cannot correct this by itself.
 */

export const driftText: string =
  "the schema transforms its own results, so a value that is read and written back changes each time; " +
  "pass the inverse as json(schema, { encode })";

/**
 * Tells whether a result of a schema keeps changing when it is written and read again. Defaults and `trim()` settle after
 * one round. A schema that refuses its own result cannot be applied twice.
 *
 * @param read applies the schema to a JSON text.
 */
export async function drifts(result: unknown, read: (text: string) => unknown): Promise<boolean> {
  // Results may contain functions, which differ each time. So only their JSON counts.
  const next = async (text: string): Promise<string> => JSON.stringify(await read(text));
  try {
    const text = JSON.stringify(result);
    const once = await next(text);
    return once !== text && (await next(once).catch(() => undefined)) !== once;
  } catch {
    return false;
  }
}
