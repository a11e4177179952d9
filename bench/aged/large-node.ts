/**
 * Measures the start after a kill, and the memory, of one node whose partitions are almost empty or have 16 GiB each.
 *
 * The segments are sparse, with indexes of their true size. They have real batches at both ends and in the middle,
 * where the searches land.
 */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { succeeded } from "../../compat/upgrade/stage.js"
import { Client } from "../../src/client/index.js"
import { setInt64 } from "../../src/core/protocol/batch-header.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { residentBytes, settleDisk } from "../../verify/harness/machine.js"
import { until } from "../../verify/harness/until.js"
import { host, ottla, type Server } from "../systems.js"
import { AgedLog, MiB } from "../../verify/harness/aged-log.js"
import { type Age, type Cost, usageOf } from "./cost.js"

const topic = "events"
/** Each such batch gets an index entry, so the indexes are as large as they can be. */
const value = Buffer.alloc(4200, 1)
const batchAt = (timestamp: number): Buffer => buildBatch({ records: [{ value }], timestamp })
const maxTimestampAt = 35
const segmentBatches = 251_000
const middle = segmentBatches / 2
const realBatches = 4
/** Retention deletes the first. */
const segmentCount = 17
/** The last search lands in the active segment. */
const searchStep = 5 * segmentBatches
const dayMs = 86_400_000
const beganMs = Date.now()
const timeOf = (offset: number): number => beganMs - (offset < segmentBatches ? 8 : 6) * dayMs + 100 * offset

function writeSegments(log: AgedLog): void {
  const hole = batchAt(0)
  for (let offset = log.endOffset; offset < segmentCount * segmentBatches; offset++) {
    if (offset % segmentBatches === 0) {
      log.storeProducers()
      log.roll()
    }
    setInt64(hole, maxTimestampAt, timeOf(offset))
    if ((offset + realBatches) % middle < 2 * realBatches) log.append(batchAt(timeOf(offset)))
    else log.appendHole(hole)
  }
  log.storeProducers()
  log.close()
}

export async function largeNode(folder: string, age: Age, partitions: number): Promise<{ start: Cost; memory: Cost }> {
  const places = Array.from({ length: partitions }, (_, partition) => ({ topic, partition }))
  const startNode = (...settings: string[]): Promise<Server> =>
    ottla(process.cwd(), { settings: ["ottla.log.check.bytes.per.second=0", ...settings] }).start(folder)
  const connect = ({ port }: Server): Client => new Client({ bootstrap: `${host}:${port}`, logger: {} })
  const writeToAll = async (server: Server, timestamp = Date.now()): Promise<void> => {
    await using client = connect(server)
    await client.producer({ idempotent: false }).sendAll(places.map((place) => ({ ...place, value, timestamp })))
  }
  let node = await startNode(`num.partitions=${partitions}`)
  await writeToAll(node, age === "aged" ? timeOf(0) : beganMs)
  await node.stop()
  const folders = places.map(({ partition }) => join(folder, "data", `${topic}-${partition}`))
  if (age === "aged") writeSegments(new AgedLog(folders))
  settleDisk([folder])
  node = await startNode()
  await writeToAll(node)
  await node.kill()

  const killedMs = performance.now()
  node = await startNode("log.retention.check.interval.ms=5000")
  await writeToAll(node)
  const start = { value: performance.now() - killedMs, ...usageOf([node]) }

  await using client = connect(node)
  const finds = async (at: "earliest" | { timestamp: number }, agedOffset: number): Promise<boolean> => {
    const found = succeeded(await client.admin().listOffsets(places.map((place) => ({ ...place, at }))))
    return found.every(({ offset }) => Number(offset) === (age === "aged" ? agedOffset : 0))
  }
  await until("retention has run", () => finds("earliest", segmentBatches), { everyMs: 500 })
  for (let offset = segmentBatches + middle; offset < segmentCount * segmentBatches; offset += searchStep)
    if (!(await finds({ timestamp: timeOf(offset) }, offset))) throw new Error(`a search has missed offset ${offset}`)
  const memory = { value: residentBytes(node.pid)! / MiB, ...usageOf([node], start) }
  await node.kill()
  rmSync(folder, { recursive: true })
  return { start, memory }
}
