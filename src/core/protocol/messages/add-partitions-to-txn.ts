/**
 * AddPartitionsToTxn: adds partitions to a transaction (KIP-98).
 *
 * New in v4: requests of brokers, which send several transactions at once and may only verify them (KIP-890); v5: the
 * error TRANSACTION_ABORTABLE.
 */
import { array, bool, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

const topic = { name: string({ mapKey: true }), partitions: array(int32()) }

const topicResult = {
  name: string({ mapKey: true }),
  resultsByPartition: array({ partitionIndex: int32({ mapKey: true }), partitionErrorCode: int16() }),
}

export const addPartitionsToTxn = api({
  name: "AddPartitionsToTxn",
  key: 24,
  versions: "0-5",
  flexible: "3+",
  request: {
    transactions: array(
      {
        transactionalId: string({ mapKey: true }),
        producerId: int64(),
        producerEpoch: int16(),
        verifyOnly: bool({ default: false }),
        topics: array(topic),
      },
      { versions: "4+" },
    ),
    v3AndBelowTransactionalId: string({ versions: "0-3" }),
    v3AndBelowProducerId: int64({ versions: "0-3" }),
    v3AndBelowProducerEpoch: int16({ versions: "0-3" }),
    v3AndBelowTopics: array(topic, { versions: "0-3" }),
  },
  response: {
    throttleTimeMs: int32(),
    errorCode: int16({ versions: "4+", ignorable: true }),
    resultsByTransaction: array(
      { transactionalId: string({ mapKey: true }), topicResults: array(topicResult) },
      { versions: "4+" },
    ),
    resultsByTopicV3AndBelow: array(topicResult, { versions: "0-3" }),
  },
})
