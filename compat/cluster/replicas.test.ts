import assert from "node:assert/strict"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { setBatchBaseOffset } from "../../src/core/protocol/batch-header.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { encodeOffsetCheckpoint } from "../../src/broker/storage/files/checkpoint-files.js"
import { compareReplicas } from "./replicas.js"

/** Returns a batch of two records at `offset`. */
function batch(offset: number, text: string): Buffer {
  const bytes = buildBatch({ records: [{ value: Buffer.from(text) }, { value: Buffer.from(text) }], timestamp: 1 })
  setBatchBaseOffset(bytes, 0, offset)
  return bytes
}

interface Replica {
  /** The batches of each segment, in the order of their base offsets. */
  readonly segments: readonly (readonly Buffer[])[]
  readonly highWatermark: number
  readonly compactedEnd?: number
}

function compare(...replicas: readonly Replica[]): readonly string[] {
  const home = mkdtempSync(join(tmpdir(), "ottla-replicas-"))
  try {
    const directories = replicas.map(({ segments, highWatermark, compactedEnd = 0 }, index) => {
      const directory = join(home, String(index))
      mkdirSync(join(directory, "a-0"), { recursive: true })
      for (const [number, batches] of segments.entries())
        writeFileSync(join(directory, "a-0", `${String(number).padStart(20, "0")}.log`), Buffer.concat(batches))
      writeFileSync(
        join(directory, "replication-offset-checkpoint"),
        encodeOffsetCheckpoint([{ topic: "a", partition: 0, offset: highWatermark }]),
      )
      writeFileSync(
        join(directory, "cleaner-offset-checkpoint"),
        encodeOffsetCheckpoint([{ topic: "a", partition: 0, offset: compactedEnd }]),
      )
      return directory
    })
    return compareReplicas(directories, ["a-0"]).differences.map((text) => text.replaceAll(home, ""))
  } finally {
    rmSync(home, { recursive: true })
  }
}

const [one, two, three] = [batch(0, "one"), batch(2, "two"), batch(4, "three")]

test("replicas with the same committed batches are equal, wherever segments end and whatever is uncommitted", () => {
  const differences = compare(
    { segments: [[one, two]], highWatermark: 4 },
    { segments: [[one], [two, three]], highWatermark: 4 },
  )
  assert.deepEqual(differences, [])
})

test("different batches are reported below the high watermark, but not above it", () => {
  const other = batch(2, "TWO")
  const replicas = (highWatermark: number) =>
    compare({ segments: [[one, two]], highWatermark }, { segments: [[one, other]], highWatermark: 2 })
  assert.deepEqual(replicas(4), ["a-0: the batch at offset 2 differs between /0 and /1"])
  assert.deepEqual(replicas(2), [])
})

test("a replica that ends before the high watermark of another replica is reported", () => {
  assert.match(
    compare({ segments: [[one, two]], highWatermark: 4 }, { segments: [[one]], highWatermark: 2 }).join("; "),
    /\/1 ends at 2, below the high watermark 4; .*the batch at offset 2 exists only in one of/,
  )
})

test("a replica whose log starts later is compared from its first offset on", () => {
  assert.deepEqual(compare({ segments: [[one, two]], highWatermark: 4 }, { segments: [[two]], highWatermark: 4 }), [])
})

test("a replica may lack records that compaction has removed, but not have other ones", () => {
  const beside = (...batches: Buffer[]) =>
    compare(
      { segments: [[one, two, three]], highWatermark: 6 },
      { segments: [batches], highWatermark: 6, compactedEnd: 4 },
    )
  assert.deepEqual(beside(one, three), [])
  assert.deepEqual(beside(batch(0, "ONE"), three), ["a-0: the replicas have different records at offset 0"])
  assert.match(beside(one, batch(4, "THREE")).join(), /the batch at offset 4 differs/)
})
