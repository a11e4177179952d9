/** Passes log lines to the logger of a program, so that it keeps their fields. */
import type { Logger } from "../core/env/env.js"
import type { ClientLogger } from "./options/options.js"

/** Each logger of pino has this property, also a child and the logger of Fastify. */
const pinoMark = Symbol.for("pino.serializers")

/**
 * Separates each percent sign from a character with which it forms a placeholder. `console` and winston would take the
 * fields as the value of the placeholder, and drop them.
 */
const withoutPlaceholders = (message: string): string => message.replace(/%(?=[scdjifoO%])/g, "% ")

export function linesTo(logger: ClientLogger): Logger {
  const takesFieldsFirst = pinoMark in Object(logger)
  return {
    log(level, message, fields): void {
      if (fields === undefined) logger[level]?.(message)
      else if (takesFieldsFirst) logger[level]?.(fields as never, message as never)
      else logger[level]?.(withoutPlaceholders(message), fields)
    },
  }
}
