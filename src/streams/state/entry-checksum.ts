/** Adds and checks the CRC-32C of key and value that follows each value in a file of lmdb. */
import { crc32c } from "../../core/base/crc32c.js"
import { type Binary, copyBinary } from "../binary.js"
import { diskKeyBytesMax } from "./long-keys.js"

export const checksumBytes = 4
const keyBytes = Buffer.alloc(diskKeyBytesMax)

export function keyChecksum(key: Binary): number {
  copyBinary(key, keyBytes, 0)
  return crc32c(keyBytes, 0, key.length)
}

export function withChecksum(ofKey: number, value: Uint8Array): Buffer {
  const stored = Buffer.allocUnsafe(value.length + checksumBytes)
  stored.set(value)
  stored.writeUInt32LE(crc32c(value, 0, value.length, ofKey), value.length)
  return stored
}

export function isIntact(key: Binary, stored: Buffer): boolean {
  const end = stored.length - checksumBytes
  if (end < 0 || key.length > diskKeyBytesMax) return false
  return crc32c(stored, 0, end, keyChecksum(key)) === stored.readUInt32LE(end)
}
