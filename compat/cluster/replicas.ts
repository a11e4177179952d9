/**
 * Compares the files of the nodes: replicas must hold the same bytes up to the high watermark.
 *
 * The nodes must be stopped. If the log of one replica starts later, only the part that all replicas have is compared.
 * Each replica is compacted at its own time, so in a compacted part only the records that several still have are.
 */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { batchBaseOffset, batchLastOffset } from "../../src/core/protocol/batch-header.js"
import { batchesIn, recordsOf } from "../../src/core/protocol/record-batch.js"
import {
  cleanerOffsetFile,
  decodeOffsetCheckpoint,
  highWatermarkFile,
} from "../../src/broker/storage/files/checkpoint-files.js"

export interface Comparison {
  readonly partitions: number
  readonly bytes: number
  readonly differences: readonly string[]
}

const metadataPartition = "__cluster_metadata-0"

/** The batches of a replica by base offset. */
type Batches = ReadonlyMap<number, Buffer>

function batchesOf(directory: string): Batches {
  const batches = new Map<number, Buffer>()
  const logs = readdirSync(directory).filter((name) => name.endsWith(".log"))
  for (const name of logs.sort()) {
    const bytes = readFileSync(join(directory, name))
    for (const { start, end } of batchesIn(bytes))
      batches.set(batchBaseOffset(bytes, start), bytes.subarray(start, end))
  }
  return batches
}

function offsetIn(directory: string, file: string, partition: string): number {
  const checkpoint = decodeOffsetCheckpoint(readFileSync(join(directory, file)))
  if (checkpoint === undefined) throw new Error(`${directory} has no valid ${file}`)
  return checkpoint.get(partition)?.offset ?? 0
}

const compactedEndOf = (directory: string, partition: string): number =>
  existsSync(join(directory, cleanerOffsetFile)) ? offsetIn(directory, cleanerOffsetFile, partition) : 0

const partitionsIn = (directory: string): string[] =>
  readdirSync(directory).filter((name) => /-\d+$/.test(name) && statSync(join(directory, name)).isDirectory())

/**
 * Compares the directories of the nodes, which must all have been stopped cleanly. Every directory must contain the
 * partitions in `needed`.
 */
export function compareReplicas(directories: readonly string[], needed: readonly string[]): Comparison {
  const differences: string[] = []
  const places = new Map<string, string[]>()
  for (const directory of directories)
    for (const name of partitionsIn(directory)) places.set(name, [...(places.get(name) ?? []), directory])
  for (const name of needed)
    if (places.get(name)?.length !== directories.length)
      differences.push(`${name} must be on every node, but is in ${places.get(name)?.join(" ") ?? "no directory"}`)
  let bytes = 0
  for (const [name, homes] of places) {
    const replicas = homes.map((home) => batchesOf(join(home, name)))
    const highWatermark = Math.max(...homes.map((home) => offsetIn(home, highWatermarkFile, name)))
    // The node that stopped first does not have the metadata records that were written while the others stopped.
    const until = name === metadataPartition ? Math.min(highWatermark, ...replicas.map(endOf)) : highWatermark
    const from = Math.max(...replicas.map((batches) => Math.min(...batches.keys(), until)))
    for (const [index, replica] of replicas.entries()) {
      if (endOf(replica) < until)
        differences.push(
          `${name}: the log in ${homes[index]} ends at ${endOf(replica)}, below the high watermark ${until}`,
        )
    }
    const compactedEnd = Math.max(...homes.map((home) => compactedEndOf(home, name)))
    const differing = firstDifferentRecord(replicas, compactedEnd)
    if (differing !== undefined) differences.push(`${name}: the replicas have different records at offset ${differing}`)
    bytes += compare(name, homes, replicas, Math.max(from, compactedEnd), until, differences)
  }
  return { partitions: places.size, bytes, differences }
}

function endOf(batches: Batches): number {
  let end = 0
  for (const batch of batches.values()) end = Math.max(end, batchLastOffset(batch) + 1)
  return end
}

function firstDifferentRecord(replicas: readonly Batches[], until: number): number | undefined {
  const known = new Map<number, string>()
  for (const [baseOffset, batch] of replicas.flatMap((batches) => [...batches]))
    for (const { offset, key, value } of baseOffset < until ? recordsOf(batch) : []) {
      const content = `${key?.toString("hex")} ${value?.toString("hex")}`
      if ((known.get(offset) ?? content) !== content) return offset
      known.set(offset, content)
    }
  return undefined
}

function compare(
  name: string,
  homes: readonly string[],
  replicas: readonly Batches[],
  from: number,
  until: number,
  differences: string[],
): number {
  let bytes = 0
  const offsets = new Set(replicas.flatMap((batches) => [...batches.keys()]))
  for (const offset of [...offsets].sort((a, b) => a - b)) {
    if (offset < from || offset >= until) continue
    const found = replicas.map((batches) => batches.get(offset))
    const first = found[0]
    bytes += first?.length ?? 0
    for (const [index, one] of found.entries()) {
      if (first !== undefined && one !== undefined && first.equals(one)) continue
      const what = one === undefined || first === undefined ? "exists only in one of" : "differs between"
      differences.push(`${name}: the batch at offset ${offset} ${what} ${homes[0]} and ${homes[index]}`)
      // Everything after the first difference differs as well.
      return bytes
    }
  }
  return bytes
}
