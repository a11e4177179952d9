/** Reads partitions with a fetch session, as Kafka's consumer does, but looks only at the headers of batches. */
import { zeroUuid } from "../../src/core/base/ids.js"
import { batchLastOffset } from "../../src/core/protocol/batch-header.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { BrokerError, versions, type WireClient } from "../../verify/harness/wire-client.js"
import { visitBatches } from "../fetched-batches.js"

export interface Position {
  readonly partition: number
  readonly fetchOffset: number
}

/** Calls `onBatch` with the partition and the end of each new batch. Rejects when the client is closed. */
export async function follow(
  client: WireClient,
  topic: string,
  from: readonly Position[],
  onBatch: (partition: number, nextOffset: number) => void,
): Promise<never> {
  for (let changed = from, sessionId = 0, sessionEpoch = 0; ; sessionEpoch++) {
    const partitions = changed.map(({ partition, fetchOffset }) => ({
      partition,
      fetchOffset,
      partitionMaxBytes: 1 << 20,
    }))
    const topics = partitions.length === 0 ? [] : [{ topic, topicId: zeroUuid, partitions }]
    const request = { maxWaitMs: 500, minBytes: 1, sessionId, sessionEpoch, topics, forgottenTopicsData: [] }
    const response = await client.request(fetch, versions.fetch, request)
    const answers = response.responses.flatMap((each) => each.partitions)
    for (const { errorCode } of [response, ...answers])
      if (errorCode !== 0) throw new BrokerError(`fetch from ${topic}`, errorCode)
    sessionId = response.sessionId
    changed = answers.flatMap(({ partitionIndex: partition, records }) => {
      const visit = (bytes: Buffer, at: number): void => onBatch(partition, batchLastOffset(bytes, at) + 1)
      const fetchOffset = records === null ? undefined : visitBatches(records as Buffer, visit)
      return fetchOffset === undefined ? [] : [{ partition, fetchOffset }]
    })
  }
}

/** The ends of the partitions, which the broker of `client` leads. */
export async function endsOf(client: WireClient, topic: string, partitions: readonly number[]): Promise<Position[]> {
  const ends = await client.endOffsets(topic, partitions)
  if (ends === undefined) throw new Error(`a broker does not lead its partitions of ${topic}`)
  return partitions.map((partition, index) => ({ partition, fetchOffset: ends[index]! }))
}
