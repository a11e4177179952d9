/** Estimates whether a change of a store fits its changelog after compression. */
import type { CompressionType } from "../../core/protocol/batch-header.js"
import { compress } from "../../core/protocol/compression/compression.js"
import { type Binary, bytesOf } from "../binary.js"

export interface Compression {
  readonly type: CompressionType
  readonly level?: number | undefined
}

/** By `compression.type`. A broker checks the size before and after it has changed the compression. */
const ofTopics: Readonly<Record<string, CompressionType>> = {
  uncompressed: "none",
  gzip: "gzip",
  snappy: "snappy",
  lz4: "lz4",
  zstd: "zstd",
}
/** No compression makes a batch larger by this factor. */
const growthMax = 1.5
/** In its batch the change has further bytes around it, so it is compressed a little differently. */
const margin = 1.01

/** `bytes` is the size of its batch without compression. */
export function fitsCompressed(
  bytes: number,
  id: Binary,
  value: Binary | null,
  ofProducer: Compression,
  topic: { readonly bytesMax: number; readonly compressionType?: string | null | undefined },
): boolean {
  if (bytes * growthMax <= topic.bytesMax) return true
  const content = id + (value ?? "")
  const sizeWith = ({ type, level }: Compression): number =>
    type === "none" ? bytes : bytes - content.length + margin * compress(type, bytesOf(content), level).length
  const type = ofTopics[topic.compressionType ?? ""] ?? ofProducer.type
  return sizeWith(ofProducer) <= topic.bytesMax && (type === ofProducer.type || sizeWith({ type }) <= topic.bytesMax)
}
