/** Reads what the object of a segment says about itself, and verifies its records. Errors: DamagedObjectError. */
import { crc32c } from "../../../core/base/crc32c.js"
import type { ListedObject, ObjectStore } from "../../../core/env/objects.js"
import { blockEntryBytes } from "./block-index.js"
import { decodeFooter, decodeTrailer, epochEntryBytes, footerBytes } from "./object-trailer.js"
import { DamagedObjectError, type RemoteObject, type RemoteSegment, segmentStates } from "./remote-segment.js"

export interface ListedSegment extends ListedObject, Pick<RemoteSegment, "startOffset" | "leaderEpoch" | "segmentId"> {}

/** The smallest trailer: one block, one epoch and the footer. */
const trailerBytesMin = blockEntryBytes + epochEntryBytes + footerBytes

/** Undefined: the key is not that of a segment. */
export function listedSegment(object: ListedObject): ListedSegment | undefined {
  const [, start, epoch, segmentId] = /\/(\d{20})-(\d+)-([\w-]{22})\.seg$/.exec(object.key) ?? []
  return segmentId === undefined
    ? undefined
    : { ...object, startOffset: Number(start), leaderEpoch: Number(epoch), segmentId }
}

async function download(store: ObjectStore, key: string, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length)
  if (length > 0) await store.get(key, position, bytes)
  return bytes
}

export async function describeObject(
  store: ObjectStore,
  { key, bytes, leaderEpoch, segmentId }: ListedSegment,
): Promise<RemoteSegment> {
  const tail = (length: number): Promise<Buffer> => download(store, key, bytes - length, length)
  const end = await tail(Math.min(bytes, trailerBytesMin))
  const footer = decodeFooter(end)
  if (footer?.segmentId !== segmentId || footer.trailerPosition + footer.trailerBytes !== bytes)
    throw new DamagedObjectError(key, "it has no valid footer")
  const segment = { ...footer, state: segmentStates.copied, leaderEpoch, epochs: [] }
  const trailer =
    footer.trailerBytes <= end.length ? end.subarray(-footer.trailerBytes) : await tail(footer.trailerBytes)
  return { ...segment, epochs: decodeTrailer({ key, segment }, trailer).epochs }
}

/** The producer snapshot at the end of the segment. */
export async function readProducers(store: ObjectStore, { key, segment }: RemoteObject): Promise<Buffer> {
  const length = segment.trailerPosition - segment.bytes
  const rest = await download(store, key, segment.bytes, length + segment.trailerBytes)
  if (decodeFooter(rest)?.producersChecksum === crc32c(rest, 0, length)) return rest.subarray(0, length)
  throw new DamagedObjectError(key, "the checksum of its producers does not match")
}

/** Verifies all bytes of an object, with the memory of one chunk. Errors: DamagedObjectError, ObjectStoreError. */
export async function checkWholeObject(store: ObjectStore, object: RemoteObject): Promise<void> {
  const { key, segment } = object
  const { index } = decodeTrailer(object, await download(store, key, segment.trailerPosition, segment.trailerBytes))
  await readProducers(store, object)
  for (const range of index.chunks) {
    const position = index.position(range.from)
    if (!index.matches(range, await download(store, key, position, index.size(range))))
      throw new DamagedObjectError(key, `a checksum after byte ${position} does not match`)
  }
}
