/** Reads the keys and certificates of a file in Java's formats JKS and JCEKS, which have the same layout. */
import { createHash } from "node:crypto"
import { type BinaryStore, StoreProblem } from "./binary-store.js"
import { DerError } from "./der.js"

const entryTypes = { privateKey: 1, certificate: 2 } as const
const dateBytes = 8
const checksumBytes = 20
/** A fixed part of the format. */
const checksumText = "Mighty Aphrodite"

export const isJks = (bytes: Buffer): boolean => ["feedfeed", "cececece"].includes(bytes.toString("hex", 0, 4))

/** As in Java, the checksum is only verified with a password. Errors: `StoreProblem`, `DerError`. */
export function readJks(bytes: Buffer, password: string | undefined): BinaryStore {
  let at = 4
  const take = (length: number): Buffer => {
    at += length
    if (at > bytes.length) throw new DerError()
    return bytes.subarray(at - length, at)
  }
  const number = (): number => take(4).readUInt32BE()
  const skipName = (): void => void take(take(2).readUInt16BE())
  const version = number()
  const store: Required<BinaryStore> = { certificates: [], trusted: [], keys: [] }
  for (let entries = number(); entries > 0; entries--) {
    const type = number()
    const isKey = type === entryTypes.privateKey
    // A secret key of JCEKS is a serialized Java object without a length.
    if (!isKey && type !== entryTypes.certificate) throw new StoreProblem("algorithm")
    skipName()
    take(dateBytes)
    if (isKey) store.keys.push(take(number()))
    const chainLength = isKey ? number() : 1
    for (let index = 0; index < chainLength; index++) {
      if (version > 1) skipName()
      const certificate = take(number())
      store.certificates.push(certificate)
      // Java does not trust the issuers in the chain of a key.
      if (index === 0) store.trusted.push(certificate)
    }
  }
  const content = bytes.subarray(0, at)
  const checksum = take(checksumBytes)
  if (password === undefined) return store
  const hash = createHash("sha1").update(Buffer.from(password, "utf16le").swap16()).update(checksumText)
  if (!hash.update(content).digest().equals(checksum)) throw new StoreProblem("password")
  return store
}
