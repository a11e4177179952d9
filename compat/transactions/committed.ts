/**
 * Returns the committed records of a topic, read with Apache Kafka's own consumer, and the committed offsets of a
 * group.
 *
 * A record without a transaction is added to the end of each partition, so that the reader knows when it has
 * everything. It arrives only if all transactions before it have ended.
 */
import { offsetFetch } from "../../src/core/protocol/messages/offset-fetch.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { startKafkaTool } from "../kafka.js"

const endKeyPrefix = "end-of-the-partition-"
/** Eight bytes, so that the value can also be read as a number. */
const endValue = "the end."
/** If no record arrives for this time, a transaction has not ended. */
const silenceMs = 60_000
const timeoutMs = 600_000

export interface CommittedRecord {
  readonly key: string
  readonly value: string
}

/**
 * Returns the committed records of each partition in order. Keys and values must not contain tabs or line ends.
 * `valueDeserializer` is a class of Kafka's clients. Errors: throws if a transaction does not end.
 */
export async function committedRecords(
  bootstrap: string,
  topic: string,
  partitions: number,
  { valueDeserializer = "StringDeserializer" } = {},
): Promise<CommittedRecord[][]> {
  const client = await WireClient.connect(parseAddress(bootstrap))
  const endKey = `${endKeyPrefix}${Date.now()}`
  const records = [{ key: Buffer.from(endKey), value: Buffer.from(endValue) }]
  for (let partition = 0; partition < partitions; partition++)
    await client.produceToLeader(topic, partition, buildBatch({ records, timestamp: Date.now() }))
  client.close()
  const properties = {
    "print.partition": "true",
    "print.key": "true",
    "value.deserializer": `org.apache.kafka.common.serialization.${valueDeserializer}`,
  }
  const consumer = await startKafkaTool("kafka-console-consumer", [
    ...["--bootstrap-server", bootstrap, "--topic", topic, "--from-beginning", "--isolation-level", "read_committed"],
    ...Object.entries(properties).flatMap(([name, value]) => ["--formatter-property", `${name}=${value}`]),
  ])
  const found: CommittedRecord[][] = Array.from({ length: partitions }, () => [])
  const ended = new Set<string>()
  let lastLineMs = Date.now()
  consumer.onLine((line) => {
    lastLineMs = Date.now()
    const [, partition, key, value] = /^Partition:(\d+)\t(.*)\t(.*)$/.exec(line) ?? []
    if (partition === undefined || ended.has(partition)) return
    if (key === endKey) ended.add(partition)
    else if (!key!.startsWith(endKeyPrefix)) found[Number(partition)]!.push({ key: key!, value: value! })
  })
  const isComplete = () => {
    if (Date.now() - lastLineMs > silenceMs) throw new Error(`${topic}: a transaction does not end`)
    return ended.size === partitions
  }
  try {
    await consumer.until(`the committed records of ${topic} are read`, isComplete, timeoutMs)
  } finally {
    await consumer.kill()
  }
  return found
}

/** Asks one broker, which must be the coordinator of the group. Returns -1 if no offset is committed. */
export async function committedOffset(
  client: WireClient,
  groupId: string,
  topic: string,
  partition: number,
): Promise<number> {
  const topics = [{ name: topic, partitionIndexes: [partition] }]
  const answer = await client.request(offsetFetch, 7, { groupId, topics, groups: [], requireStable: true })
  return answer.topics[0]?.partitions[0]?.committedOffset ?? -1
}
