/**
 * Brings the bytes of a file into the page cache before `sendfile` needs them, which would stop the event loop until
 * the disk has read them.
 *
 * After a miss, the bytes that follow are loaded while the reader sends the earlier ones.
 */
import type { NodeFile } from "./file.js"
import { errorNumbers, type Native } from "./native.js"

/** A load has this multiple of the bytes that a reader sends at once. */
const loadFactor = 4

/** The end of the last load of each file. */
const loadedEnds = new WeakMap<NodeFile, number>()
const probe = Buffer.alloc(1)

/** Returns true if the bytes can be sent now. Otherwise `loaded` is called later. The file must be open. */
export function ensureCached(
  native: Native,
  file: NodeFile,
  position: number,
  count: number,
  loaded: () => void,
): boolean {
  const loadBytes = count * loadFactor
  const load = (from: number, bytes: number, done?: () => void): void => {
    file.hold()
    native.load(file.fd, from, bytes, () => {
      file.release()
      done?.()
    })
  }
  // The first page says nothing, because the header of a batch was just read from it.
  let result = native.readCached(file.fd, probe, 0, 1, position + (count >>> 1))
  if (result >= 0) result = native.readCached(file.fd, probe, 0, 1, position + count - 1)
  const isMissing = result === -errorNumbers.EAGAIN
  // After another error, the file system cannot tell what is cached.
  if (result < 0) load(position, count, loaded)
  const loadedEnd = loadedEnds.get(file) ?? -1
  const isNearEnd = loadedEnd > position && loadedEnd <= position + 2 * loadBytes
  if (isNearEnd ? loadedEnd <= position + loadBytes : isMissing) {
    const from = isNearEnd ? loadedEnd : position + count
    loadedEnds.set(file, from + loadBytes)
    load(from, loadBytes)
  }
  return result >= 0
}
