import { compareSync, genSaltSync, hashSync } from "bcryptjs";

/** A password to hash with a cost, or to compare with a bcrypt text. */
export type PasswordJob = { readonly password: string } & ({ readonly cost: number } | { readonly hash: string });

/** Returns the bcrypt text, with the same prefix as in Go. */
export function hashPassword(password: string, cost: number): string {
  return hashSync(
    password,
    genSaltSync(cost).replace("$2b$", () => "$2a$"),
  );
}

/** Takes about 0.1 s with the default cost. A hash that is malformed matches nothing. */
export function runJob(job: PasswordJob): string | boolean {
  if ("cost" in job) return hashPassword(job.password, job.cost);
  try {
    return compareSync(job.password, job.hash);
  } catch {
    return false;
  }
}
