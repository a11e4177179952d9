/** Sends the requests that are counted. In a round, one record is produced, and a waiting consumer gets it. */
import { zeroUuid } from "../../../src/core/base/ids.js"
import { createTopics } from "../../../src/core/protocol/messages/create-topics.js"
import { fetch } from "../../../src/core/protocol/messages/fetch.js"
import { buildBatch } from "../../../src/core/protocol/record-batch.js"
import { hangMs } from "../../../verify/harness/until.js"
import { type Address, BrokerError, versions, WireClient } from "../../../verify/harness/wire-client.js"
import { order } from "../../ordinary/orders.js"

export interface Setup {
  readonly topic: string
  /** Node ids. The first leads all partitions. */
  readonly replicas: readonly number[]
  readonly consumer?: "without a session" | "with a session"
}

export interface Rounds {
  /** Calls `pause` after each step, so that the caller can let the brokers finish it. */
  next(pause?: () => Promise<void>): Promise<void>
  close(): void
}

const partitions = [...Array(10).keys()]
const records = [{ key: Buffer.from("user_1"), value: Buffer.from(order(1, 1000)) }]
/** The defaults of librdkafka. */
const fetchLimits = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 << 20 }
const partitionMaxBytes = 1 << 20

async function createTopic(client: WireClient, { topic: name, replicas }: Setup): Promise<void> {
  const assignments = partitions.map((partitionIndex) => ({ partitionIndex, brokerIds: [...replicas] }))
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
  const response = await client.request(createTopics, versions.createTopics, { topics, timeoutMs: hangMs })
  const { errorCode } = response.topics[0]!
  if (errorCode !== 0) throw new BrokerError(`CreateTopics for ${name}`, errorCode)
  await client.untilServed([{ name, partitions: partitions.length }], { inSync: true })
}

/** Returns a function that fetches until there are records. */
function consumerOf(client: WireClient, { topic, consumer }: Setup): () => Promise<void> {
  const offsets = partitions.map(() => 0)
  const hasSession = consumer === "with a session"
  let [sessionId, sessionEpoch, named] = [0, hasSession ? 0 : -1, partitions]
  return async () => {
    for (const endMs = performance.now() + hangMs; performance.now() < endMs;) {
      const positions = named.map((partition) => ({ partition, fetchOffset: offsets[partition]!, partitionMaxBytes }))
      const topics = [{ topic, topicId: zeroUuid, partitions: positions }]
      const request = { ...fetchLimits, sessionId, sessionEpoch, topics, forgottenTopicsData: [] }
      const response = await client.request(fetch, versions.fetch, request)
      const found = response.responses.flatMap((each) => each.partitions)
      for (const { errorCode } of [response, ...found])
        if (errorCode !== 0) throw new BrokerError(`Fetch of ${topic}`, errorCode)
      const moved = found.filter(({ records }) => records?.length).map(({ partitionIndex }) => partitionIndex)
      for (const partition of moved) offsets[partition]!++
      if (hasSession) [sessionId, sessionEpoch, named] = [response.sessionId, sessionEpoch + 1, moved]
      if (moved.length > 0) return
    }
    throw new Error(`the consumer of ${topic} got no record`)
  }
}

/** Creates the topic. The records go to its partitions in turn. Errors: BrokerError, and those of the connection. */
export async function openRounds(leader: Address, setup: Setup): Promise<Rounds> {
  const [producer, reader] = [await WireClient.connect(leader), await WireClient.connect(leader)]
  await createTopic(producer, setup)
  const identity = await producer.producerId()
  const consume = setup.consumer && consumerOf(reader, setup)
  let produced = 0
  const produce = async (pause?: () => Promise<void>): Promise<void> => {
    if (consume !== undefined) await pause?.()
    const baseSequence = Math.floor(produced / partitions.length)
    const batch = buildBatch({ records, compression: "lz4", timestamp: Date.now(), ...identity, baseSequence })
    await producer.append(setup.topic, produced++ % partitions.length, batch, { acks: -1 })
  }
  return {
    async next(pause) {
      await Promise.all([consume?.(), produce(pause)])
      await pause?.()
    },
    close() {
      producer.close()
      reader.close()
    },
  }
}
