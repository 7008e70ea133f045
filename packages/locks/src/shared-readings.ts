import { type CoalescedRun, Coalescer, type Steps, textOfBytes } from "@quorate/base";
import type { Member } from "@quorate/member";
import { mapKeyOf } from "@quorate/platform";

/**
 * Answers the questions of clients about the queue of a lock or an election.
 *
 * Thousands of clients can wait in one queue. If each of them read the queue, the time would grow with the square of
 * their number. So only one reading of a queue runs at a time, and clients that ask meanwhile share the next one.
 */
export class SharedReadings<Question, Answer> {
  readonly #member: Member;
  readonly #read: (prefix: Uint8Array, questions: readonly Question[]) => Steps<(question: Question) => Answer>;
  readonly #runs: Coalescer<(question: Question) => Answer, Question>;

  /** @param read reads a queue once, at the newest revision. Returns a function that answers each of the questions. */
  constructor(
    member: Member,
    read: (prefix: Uint8Array, questions: readonly Question[]) => Steps<(question: Question) => Answer>,
  ) {
    this.#member = member;
    this.#read = read;
    this.#runs = new Coalescer(member.scheduler, "parallel");
  }

  /**
   * Answers a question about the current revision, or a later one.
   *
   * @param prefix the prefix of all keys in the queue. Ends with a slash.
   * @throws KvError if the member cannot read the current revision.
   */
  async ask(prefix: Uint8Array, question: Question): Promise<Answer> {
    const read: CoalescedRun<(question: Question) => Answer, Question> = async (callers) => {
      await this.#member.whenLinearizable();
      const questions = [...callers].map((caller) => caller.question);
      return await this.#member.scheduler.clients.run(this.#read(prefix, questions));
    };
    return (await this.#runs.ask(mapKeyOf(textOfBytes(prefix)), read, question))(question);
  }
}
