/**
 * Exit codes of the command, and the errors that cause them. Errors of brokers and connections come from the client.
 */

/** Scripts depend on these values. */
export const exitCodes = { ok: 0, failed: 1, usage: 2, notFound: 3, partial: 4, timedOut: 124 } as const

/** The request was refused or failed. The message says what to do. */
export class CommandError extends Error {
  override name = "CommandError"
  constructor(
    message: string,
    readonly exitCode: number = exitCodes.failed,
  ) {
    super(message)
  }
}

/** A wrong argument. */
export class UsageError extends CommandError {
  override name = "UsageError"
  constructor(message: string) {
    super(message, exitCodes.usage)
  }
}

/** A topic, group or other named item does not exist. */
export class NotFoundError extends CommandError {
  override name = "NotFoundError"
  constructor(message: string) {
    super(message, exitCodes.notFound)
  }
}

/** A wrong client property, or a wrong option of one of Kafka's tools. The exit code is 1, as in those tools. */
export class OptionError extends CommandError {
  override name = "OptionError"
}
