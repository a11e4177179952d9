/**
 * AllocateProducerIds: assigns a block of producer ids to a broker (KIP-730).
 *
 * Beyond Kafka: tag 10000 has the largest id in the broker's logs. The new block is above all ids that were ever
 * assigned, also if the metadata is an older copy.
 */
import { int16, int32, int64 } from "../field.js"
import { api } from "../message.js"

export const allocateProducerIds = api({
  name: "AllocateProducerIds",
  key: 67,
  versions: "0",
  flexible: "0+",
  listeners: ["controller"],
  request: {
    brokerId: int32(),
    brokerEpoch: int64({ default: -1 }),
    usedProducerId: int64({ taggedVersions: "0+", tag: 10_000, default: -1 }),
  },
  response: {
    throttleTimeMs: int32(),
    errorCode: int16(),
    producerIdStart: int64(),
    producerIdLen: int32(),
  },
})
