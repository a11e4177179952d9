/** A consumer of the waits workload: reads some partitions from one broker, whether that leads them or follows. */
import { batchLastOffset } from "../../../src/core/protocol/batch-header.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import { fetch } from "../../../src/core/protocol/messages/fetch.js"
import { batchesIn } from "../../../src/core/protocol/record-batch.js"
import { finalSessionEpoch, initialSessionEpoch } from "../../../src/core/protocol/session-epochs.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { WireConnection } from "../../harness/wire-connection.js"
import { requestTimeoutMs, type WaitsSite } from "./site.js"

/** Each new connection has another broker, other partitions and other offsets. */
export async function runReader(site: WaitsSite, random: SeededRandom): Promise<void> {
  while (!site.isOver) {
    const member = random.pick(site.cluster.members)
    const offsets = new Map<number, number>()
    for (const partition of random.shuffle([...site.partitions]).slice(random.int(site.partitions.length))) {
      // The end of the log can be above the end for this reader.
      const endOffset = site.logOf(member, partition)?.endOffset ?? 0
      offsets.set(partition, random.chance(0.5) ? endOffset : random.between(0, endOffset))
    }
    const connection = await site.connect(member)
    if (connection !== undefined) await readOn(connection, offsets, site, random)
    connection?.close()
    await site.world.sleep(random.between(1, 500))
  }
}

/** Ends after some fetches, or at the first error. */
async function readOn(
  connection: WireConnection,
  offsets: Map<number, number>,
  site: WaitsSite,
  random: SeededRandom,
): Promise<void> {
  const { minBytesMax, partitionMaxBytes } = site.options
  let session = { sessionId: 0, sessionEpoch: random.pick([initialSessionEpoch, finalSessionEpoch]) }
  let isolationLevel = random.int(2)
  for (let left = random.between(2, 30); left > 0 && !site.isOver; left--) {
    if (random.chance(0.05)) isolationLevel = 1 - isolationLevel
    const partitions = [...offsets].map(([partition, fetchOffset]) => ({ partition, fetchOffset, partitionMaxBytes }))
    const topics = [{ topic: "", topicId: site.topicId, partitions }]
    const wait = { maxWaitMs: random.between(500, 4000), minBytes: random.between(1, minBytesMax) }
    const request = { ...session, ...wait, isolationLevel, topics, forgottenTopicsData: [] }
    const answer = await connection.send(fetch, fetch.maxVersion, request, requestTimeoutMs)
    if (!answer.ok || answer.value.errorCode !== Errors.NONE) return
    const { sessionId, responses } = answer.value
    if (sessionId !== 0) {
      session = { sessionId, sessionEpoch: session.sessionEpoch + 1 }
      // The next request names only the partitions that got records.
      offsets.clear()
    }
    for (const data of responses.flatMap((each) => each.partitions)) {
      if (data.errorCode !== Errors.NONE) return
      const records = data.records as unknown as Buffer
      for (const { start } of batchesIn(records)) offsets.set(data.partitionIndex, batchLastOffset(records, start) + 1)
    }
    if (random.chance(0.2)) await site.world.sleep(random.magnitude(1, 2000))
  }
}
