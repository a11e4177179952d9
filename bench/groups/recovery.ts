/**
 * Measures the start after `kill -9` with many partitions that have many segments.
 *
 * The data directory is written once, with tiny segments, and is kept in `segments` in the benchmark's data folder.
 * Every run appends to each partition, kills the broker and starts it again, so that each partition has records to
 * recover. Only Ottla is measured, because the target is absolute.
 */
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { WireClient } from "../../verify/harness/wire-client.js"
import { type Context, alternate } from "../context.js"
import { settleDisk } from "../../verify/harness/machine.js"
import { makeBatch } from "../make-batch.js"
import { host, type System } from "../systems.js"

const topic = "many-segments"
const partitions = 1000
const segments = 100
const segmentBytes = 2048
/** Two of these batches do not fit into one segment, so every append starts a new segment. */
const batch = makeBatch(1, 1500)
const writersAtOnce = 64

export async function recovery(context: Context): Promise<void> {
  const [own] = context.systems
  const fixture = join(context.directory, "segments")
  await alternate(
    context,
    "recovery",
    async (system) => {
      if (!existsSync(fixture)) await build(context, system, fixture)
      const before = await system.start(fixture)
      try {
        await appendToAll(before.port, 1)
      } finally {
        await before.kill()
      }
      const endPhase = context.onPhase?.({ row: "recovery" })
      const started = performance.now()
      const server = await system.start(fixture)
      try {
        const client = await WireClient.connect({ host, port: server.port })
        await client.untilServed([{ name: topic, partitions }], { everyMs: 5 })
        context.samples.add("recovery/time", system.name, performance.now() - started)
        endPhase?.()
        const ends = (await client.endOffsets(topic, partitions))!
        client.close()
        const short = ends.findIndex((end) => end < segments)
        if (short >= 0) throw new Error(`${topic}-${short} ends at ${ends[short]} after the start, records are missing`)
      } finally {
        // A clean stop, so that the next run does not also have to recover the records of this run.
        await server.stop()
      }
    },
    [own!],
  )
}

async function build(context: Context, system: System, fixture: string): Promise<void> {
  context.say(`recovery: writing ${partitions} partitions x ${segments} segments, once`)
  const unfinished = `${fixture}.unfinished`
  rmSync(unfinished, { recursive: true, force: true })
  mkdirSync(unfinished, { recursive: true })
  await system.prepare(unfinished)
  const server = await system.start(unfinished)
  try {
    const client = await WireClient.connect({ host, port: server.port })
    await client.createTopic(topic, partitions, {
      "internal.segment.bytes": String(segmentBytes),
      "retention.ms": "-1",
    })
    client.close()
    await appendToAll(server.port, segments)
  } finally {
    await server.stop()
  }
  settleDisk()
  renameSync(unfinished, fixture)
}

async function appendToAll(port: number, times: number): Promise<void> {
  const client = await WireClient.connect({ host, port })
  let next = 0
  const writer = async () => {
    while (next < partitions * times) await client.append(topic, next++ % partitions, batch, { acks: 1 })
  }
  await Promise.all(Array.from({ length: writersAtOnce }, writer))
  client.close()
}
