import { continueInGroups, type Steps, textOfBytes } from "@quorate/base";
import type { Member } from "@quorate/member";
import { mapKeyOf } from "@quorate/platform";

/** Number of clients that continue in one turn. */
const clientsPerTurn = 64;

interface Client<Question, Answer> {
  readonly question: Question;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: Error) => void;
}

/**
 * Answers the questions of clients about the queue of a lock or an election.
 *
 * Thousands of clients can wait in one queue. If each of them read the queue, the time would grow with the square of
 * their number. So only one reading of a queue runs at a time, and clients that ask meanwhile share the next one.
 */
export class SharedReadings<Question, Answer> {
  readonly #member: Member;
  readonly #read: (prefix: Uint8Array, questions: readonly Question[]) => Steps<(question: Question) => Answer>;
  /** The clients that wait for the next reading, by the prefix of their queue. Exists while a reading runs. */
  readonly #asking: Map<string, Client<Question, Answer>[]> = new Map();

  /** @param read reads a queue once, at the newest revision. Returns a function that answers each of the questions. */
  constructor(
    member: Member,
    read: (prefix: Uint8Array, questions: readonly Question[]) => Steps<(question: Question) => Answer>,
  ) {
    this.#member = member;
    this.#read = read;
  }

  /**
   * Answers a question about the current revision, or a later one.
   *
   * @param prefix the prefix of all keys in the queue. Ends with a slash.
   * @throws KvError if the member cannot read the current revision.
   */
  ask(prefix: Uint8Array, question: Question): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const name = mapKeyOf(textOfBytes(prefix));
      const asking = this.#asking.get(name);
      const client = { question, resolve, reject };
      if (asking === undefined) {
        this.#asking.set(name, [client]);
        this.#run(name, prefix).catch(reject);
      } else asking.push(client);
    });
  }

  /** Reads the queue until no client asks. */
  async #run(name: string, prefix: Uint8Array): Promise<void> {
    for (;;) {
      const clients = this.#asking.get(name) ?? [];
      if (clients.length === 0) break;
      this.#asking.set(name, []);
      await this.#answer(clients, prefix);
    }
    this.#asking.delete(name);
  }

  async #answer(clients: readonly Client<Question, Answer>[], prefix: Uint8Array): Promise<void> {
    const { clock } = this.#member;
    try {
      await new Promise<void>((resolve, reject) => this.#member.linearizable({ ready: resolve, fail: reject }));
      const questions = clients.map(({ question }) => question);
      const answerTo = await this.#member.scheduler.clients.run(this.#read(prefix, questions));
      for (const [i, { question, resolve }] of clients.entries()) {
        if (i > 0 && i % clientsPerTurn === 0) await new Promise<void>((next) => clock.nextTurn(next));
        resolve(answerTo(question));
      }
    } catch (error) {
      continueInGroups(
        clock,
        clients.map(
          ({ reject }) =>
            () =>
              reject(error as Error),
        ),
      );
    }
  }
}
