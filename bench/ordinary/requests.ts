/** Encodes Produce requests with acks=all before a load begins, and sends them with little CPU. */
import { zeroUuid } from "../../src/core/base/ids.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { encodeRequest } from "../../src/core/protocol/request-header.js"
import { BrokerError, versions, type WireClient } from "../../verify/harness/wire-client.js"

/** In a response: correlation id, tags, number of topics, length of the name, number of partitions, partition. */
const errorCodeAfterBytes = 4 + 1 + 1 + 1 + 1 + 4

/** Sends one batch to the partition `number % partitions`. Errors: BrokerError, and those of the connection. */
export type Send = (client: WireClient, number: number) => Promise<void>

export function preparedRequests(topic: string, partitions: number, batches: readonly Buffer[]): Send {
  const requests = Array.from({ length: partitions * Math.ceil(batches.length / partitions) }, (_, index) => {
    const partitionData = [{ index: index % partitions, records: batches[index % batches.length]! }]
    const request = { acks: -1, timeoutMs: 30_000, topicData: [{ name: topic, topicId: zeroUuid, partitionData }] }
    return [Buffer.concat(encodeRequest(produce, versions.produce, index, "bench", request) as Buffer[])]
  })
  return async (client, number) => {
    const frame = await client.requestEncoded(requests[number % requests.length]!)
    const errorCode = frame.readInt16BE(errorCodeAfterBytes + topic.length)
    if (errorCode !== 0) throw new BrokerError(`produce to ${topic}`, errorCode)
  }
}
