/** Stops the members of `quorate dev` if their parent process crashes or is killed. */

/** `quorate dev` sets this variable for its members, and gives them a message channel. */
export const devMemberVariable = "QUORATE_DEV_MEMBER";

/** In a member of `quorate dev`, stops the process when the channel closes. Otherwise does nothing. */
export function stopWithDev(): void {
  if (process.env[devMemberVariable] === undefined || process.send === undefined) return;
  const stop = (): void => void process.kill(process.pid, "SIGTERM");
  if (process.connected) process.once("disconnect", stop);
  else stop();
}
