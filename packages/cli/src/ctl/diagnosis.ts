import { shellWord } from "@quorate/api";
import { type CommandStart, Diagnosis, Prober } from "@quorate/doctor";
import { type Context, toCommandError } from "./context.ts";

/** A member that needs longer for its status counts as silent, unless --dial-timeout is higher. */
const answerMs = 2000;

/** The commands connect like this invocation. */
export const commandStartOf =
  (c: Context): CommandStart =>
  (endpoints) =>
    c.adapt(`\`quoratectl --endpoints ${shellWord(endpoints.join())} `).slice(1, -1);

/** Returns a diagnosis of the endpoints of an invocation. It is closed together with it. */
export async function diagnosisOf(c: Context): Promise<Diagnosis> {
  const options = await c.callerOptions();
  try {
    const prober = c.own(new Prober(options, Math.max(answerMs, c.options.number("dial-timeout"))));
    return new Diagnosis(prober, commandStartOf(c));
  } catch (error) {
    throw toCommandError(error);
  }
}
