/** Lists the controls against false alarms: hard conditions in which no node is faulty, so none may lose a role. */
import { type Bulk, bulkTopic, writeBulk } from "./bulk.js"
import type { Fault, Row, Scene } from "./scene.js"
import { nodeIds } from "./stage.js"

const flood: Bulk = { partitions: 6, producers: 2, valueBytes: 1_000 }
const largeBatches: Bulk = { partitions: 1, producers: 1, valueBytes: 100_000, batchBytes: 1_000_000 }
/** For how long producers write at full speed while a node is away. */
const backlogMs = 5_000
const farRoundTripMs = 60
const slowSyncMs = 100

const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`

const withBulkTopic = ({ partitions }: Bulk, fault: Fault): Row => ({
  isControl: true,
  isHeavy: true,
  async prepare({ stage, faulty, second, third }) {
    await stage.createTopic(bulkTopic, [faulty, second, third, faulty, second, third].slice(0, partitions))
    return fault
  },
})

const atFullSpeed = (bulk: Bulk): Row =>
  withBulkTopic(bulk, async ({ stage, lasts, note }) => note(megabytes(await writeBulk(stage, bulk, lasts))))

export const controls: Readonly<Record<string, Row>> = {
  flood: atFullSpeed(flood),
  import: atFullSpeed(largeBatches),
  "import-acks-1": atFullSpeed({ ...largeBatches, acks: 1 }),
  "catch-up": withBulkTopic(flood, catchUp),
  "cold-start": { isControl: true, isHeavy: true, prepare: () => coldStart },
  "far-replica": { isControl: true, needs: "delay line", prepare: () => farReplica },
  "all-slow": { isControl: true, prepare: () => allSlow },
}

async function catchUp({ stage, faulty, excuse, note }: Scene): Promise<void> {
  excuse(faulty)
  await stage.cluster.node(faulty).stop()
  const endMs = performance.now() + backlogMs
  const bytes = await writeBulk(stage, { ...flood, valueBytes: 100_000 }, () => performance.now() < endMs)
  note(`backlog of ${megabytes(bytes)}`)
  await stage.cluster.node(faulty).start()
}

/** The load goes on, so the nodes meet waiting clients. They are judged from the moment when all are ready. */
async function coldStart({ stage, excuse }: Scene): Promise<void> {
  const excuses = nodeIds.map(excuse)
  await Promise.all(stage.cluster.nodes.map((node) => node.kill()))
  await stage.cluster.start()
  for (const end of excuses) end()
}

function farReplica({ stage, faulty, delayLine }: Scene): Promise<void> {
  return stage.links.delay(faulty, farRoundTripMs, delayLine)
}

async function allSlow({ stage, over }: Scene): Promise<void> {
  for (const id of nodeIds) stage.disk(id).delaySyncs(slowSyncMs)
  await over
  for (const id of nodeIds) stage.disk(id).heal()
}
