/**
 * Writes and reads the texts that callers send back to any gateway: ids of consumers, positions and receipts.
 *
 * A token ends with a digest of its content and scope, so a damaged one or one of another scope is not read. The digest
 * has no secret, and a token gives no rights: the brokers check each request that is made with it.
 */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { MalformedError, Reader } from "../../core/base/reader.js"
import { Writer } from "../../core/base/writer.js"

/** The kind of the token with the version of its format, and the names for which it is valid. */
export type Scope = readonly string[]

const checkBytes = 6

export const digestIn = (scope: Scope, content: Uint8Array | string, bytes: number): Buffer =>
  createHash("sha256").update(JSON.stringify(scope)).update(content).digest().subarray(0, bytes)

export function writeToken(scope: Scope, write: (writer: Writer) => void): string {
  const writer = new Writer()
  write(writer)
  const content = writer.finishBuffer()
  return Buffer.concat([content, digestIn(scope, content, checkBytes)]).toString("base64url")
}

/** Undefined: the text is no token of this scope. */
export function readToken<T>(scope: Scope, text: string, read: (reader: Reader) => T): T | undefined {
  const bytes = Buffer.from(text, "base64url")
  const content = bytes.subarray(0, -checkBytes)
  if (!digestIn(scope, content, checkBytes).equals(bytes.subarray(-checkBytes))) return undefined
  try {
    return read(new Reader(content))
  } catch (error) {
    if (error instanceof MalformedError) return undefined
    throw error
  }
}
