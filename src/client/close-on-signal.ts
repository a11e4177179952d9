/** The public `closeOnSignal`: tells its options from its parts, and checks them. */
import { type Closable, closeOnSignalWithin, limitsOf } from "../core/env/node/close-on-signal.js"
import { ConfigError } from "./errors.js"
import { stopMsDefault } from "./handlers/handlers.js"
import { type Duration, optionMs } from "./options/duration.js"
import { limitOption } from "./options/options.js"
import { type OptionNames, refuseUnknownOptions } from "./options/unknown-options.js"

export interface CloseOnSignalOptions {
  /**
   * The time for the running requests of a server, for the bodies of `for await` loops, and for each part. Handlers of
   * consumers, queues and stream applications have their own `stopTimeout`. Default: "30s".
   */
  readonly stopTimeout?: Duration | undefined
}

const closeOnSignalOptionNames: OptionNames<CloseOnSignalOptions> = { stopTimeout: true }

/** `closeOnSignal(...parts)` with options. Errors: ConfigError. */
export function closeOnSignal(options: CloseOnSignalOptions, ...parts: readonly Closable[]): void
/**
 * At the first SIGINT or SIGTERM, closes the parts one after the other, and calls those that are functions. The process
 * then ends when it has nothing left to do. A second signal ends it at once. If a part fails, its error is printed, the
 * others are closed nevertheless, and the exit code is 1.
 *
 * The `for await` loops of a consumer, or of a client's groups, end first. Their bodies get 30 s to finish.
 *
 * The running requests of a server get 30 s to finish. Its event streams and WebSockets are closed. A part fails if it
 * needs more than 30 s, not counting the time in which Ottla waits for requests or handlers, or sends its last records.
 * Then the process is ended after its last part. `{ stopTimeout }` before the parts changes these limits.
 */
export function closeOnSignal(...parts: readonly Closable[]): void
export function closeOnSignal(...given: readonly (CloseOnSignalOptions | Closable)[]): void {
  if (given.slice(1).some(isOptions))
    throw new ConfigError("closeOnSignal: give the options before the parts. A part is a function, or has close()")
  const options = given.find(isOptions) ?? {}
  refuseUnknownOptions("closeOnSignal", options, closeOnSignalOptionNames)
  const stopMs = optionMs("stopTimeout", options.stopTimeout ?? stopMsDefault)
  const parts = given.filter((each): each is Closable => !isOptions(each))
  closeOnSignalWithin(limitsOf(limitOption("stopTimeout", stopMs, stopMsDefault, 1)), parts)
}

/** A plain object without `close`. It may come from another realm, as under Jest. */
function isOptions(given: CloseOnSignalOptions | Closable): given is CloseOnSignalOptions {
  if (typeof given !== "object" || given === null || "close" in given) return false
  const prototype: object | null = Object.getPrototypeOf(given)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}
