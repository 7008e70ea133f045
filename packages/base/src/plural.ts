/** Returns the form of a noun or a verb that agrees with `count`. */
export const plural = (count: number, one: string, many: string = `${one}s`): string => (count === 1 ? one : many);
