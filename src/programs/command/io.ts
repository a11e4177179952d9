/**
 * Describes what a command takes from its process: the standard streams, the variables and the signals.
 *
 * Node's `process` is an `Io`. A test passes its own, so that several commands can run in one process.
 */
import type { Readable, Writable } from "node:stream"

export interface Input extends Readable {
  readonly isTTY?: boolean
  readonly fd?: number
}

export interface Output extends Writable {
  readonly isTTY?: boolean
  readonly columns?: number
}

export interface Io {
  /** Node opens this stream at the first access, so only a command that needs input may read the property. */
  readonly stdin: Input
  readonly stdout: Output
  readonly stderr: Output
  readonly env: Readonly<Record<string, string | undefined>>
  once(signal: NodeJS.Signals, listener: () => void): unknown
  off(signal: NodeJS.Signals, listener: () => void): unknown
}
