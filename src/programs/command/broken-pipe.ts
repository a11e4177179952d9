/**
 * Handles errors of stdout and stderr, for example when the program that reads the output ends.
 *
 * Without a listener for these errors, Node ends the process with a stack trace.
 */

/**
 * For a command whose purpose is its output, such as `ottla cat orders | head`: ends without an error when its reader
 * ends. If only the reader of stderr ends, it continues.
 */
export function endWithReader(): void {
  process.stdout.on("error", endQuietly)
  process.stderr.on("error", ignore)
}

function endQuietly(error: NodeJS.ErrnoException): void {
  if (error.code !== "EPIPE") throw error
  process.exit(0)
}

/** For a server: continues when its reader ends, also when the terminal is closed (EIO). */
export function outliveReaders(): void {
  process.stdout.off("error", endQuietly)
  for (const stream of [process.stdout, process.stderr]) stream.on("error", ignore)
}

function ignore(): void {}
