/** A command cannot do its job. The message says why, and the advice says what to do next. */
export class KeysError extends Error {
  override readonly name: string = "KeysError";
  readonly advice: string | undefined;

  constructor(message: string, advice?: string) {
    super(message);
    this.advice = advice;
  }
}
