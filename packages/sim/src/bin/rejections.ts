/** An unhandled rejection is a bug of a member, unless the simulator has killed its process. */
export function exitOnRejections(): void {
  process.on("unhandledRejection", (error) => {
    if (error instanceof Error && error.name === "DeadProcessError") return;
    process.stderr.write(
      `unhandled rejection: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`,
    );
    process.exit(2);
  });
}
