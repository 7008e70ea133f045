/** Yields the results in the order of the items, while up to `width` calls run ahead. */
export async function* mapAhead<Item, Result>(
  items: Iterable<Item>,
  width: number,
  call: (item: Item) => Promise<Result>,
): AsyncGenerator<Result, void> {
  const running: Promise<Result>[] = [];
  for (const item of items) {
    const result = call(item);
    // The reader gets the error when it reaches this item.
    result.catch(() => undefined);
    if (running.push(result) >= width) yield await (running.shift() as Promise<Result>);
  }
  for (const result of running) yield await result;
}
