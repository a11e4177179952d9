/** Describes the error of a handler in texts of limited length, for dead letters and the log. */
import { ClientError, withoutAdvice } from "../../errors.js"
import { thrownText } from "../../thrown-text.js"

/** A longer message could make a dead letter too large for its topic. */
const messageLengthMax = 1_000
const stackLengthMax = 4_000
const causesMax = 5

export function stackOf(error: unknown): string | undefined {
  if (error instanceof ClientError && error.code === "ATTEMPTS_USED_UP") return undefined
  const { stack } = Object(error) as Partial<Error>
  return typeof stack === "string" ? stack.slice(0, stackLengthMax) : undefined
}

export function causesOf(error: unknown): string | undefined {
  // A failed connection to a host with several addresses is an AggregateError without a message.
  const behind = (each: unknown): unknown => Object(each).cause ?? Object(each).errors?.[0]
  const lines: string[] = []
  for (let cause = behind(error); cause !== undefined && lines.length < causesMax; cause = behind(cause))
    lines.push(textOf(cause))
  return lines.length === 0 ? undefined : lines.join("\n")
}

/** The advice of a CodecError is for programs that read without a handler. */
export const textOf = (error: unknown): string =>
  (error instanceof ClientError && error.name === "CodecError"
    ? `${error.name}: ${withoutAdvice(error)}`
    : thrownText(error)
  ).slice(0, messageLengthMax)
