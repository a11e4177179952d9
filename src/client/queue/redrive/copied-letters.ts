/**
 * Finds those of Kafka's letters that a producer has copied, such as that of a translated mirror.
 *
 * Their headers have the offsets of another cluster. The batches of a broker have no sequence number. Those of an
 * idempotent producer have one, and so have all those of a translated mirror.
 */
import { batchBaseSequence, batchLastOffset } from "../../../core/protocol/batch-header.js"
import { Errors } from "../../../core/protocol/errors.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { batchesIn } from "../../../core/protocol/record-batch.js"
import { outcome, Routing } from "../../cluster/routing.js"
import { TimeoutError } from "../../errors.js"
import type { DeadLetter, LetterTopic } from "./letters.js"

const maxBytes = 1 << 20
/** For a read from the object store. */
const maxWaitMs = 5000
const readMsMax = 60_000

/** Errors: those of the admin client. */
async function batchesFrom({ client, topicId }: LetterTopic, { record }: DeadLetter): Promise<Buffer> {
  const { topic, partition, offset } = record
  const routing = new Routing(client.cluster.env, client.cluster, readMsMax)
  const partitions = [{ partition, fetchOffset: Number(offset), partitionMaxBytes: maxBytes }]
  const topics = [{ topic, topicId, partitions }]
  const request = { maxWaitMs, minBytes: 1, maxBytes, topics, forgottenTopicsData: [] }
  const [result] = await routing.byLeader([record], routing.begin(), async (nodeId, _, call) => {
    const { errorCode, responses } = await routing.node(nodeId, fetch, request, call)
    const found = responses[0]?.partitions[0]
    const bytes = Buffer.from((found?.records as Buffer | null | undefined) ?? [])
    // A quota can leave the response empty.
    const code = errorCode || found?.errorCode || (bytes.length === 0 ? Errors.REQUEST_TIMED_OUT : Errors.NONE)
    return [outcome(code, `partition ${topic}-${partition}`, bytes)]
  })
  if (result!.error !== undefined) throw result!.error
  return result!.value
}

/** `letters`: of one partition, in their order. Errors: those of the admin client. */
export async function copiedLetters(topic: LetterTopic, letters: readonly DeadLetter[]): Promise<DeadLetter[]> {
  const copied: DeadLetter[] = []
  for (let at = 0; at < letters.length;) {
    const first = letters[at]!
    const bytes = await batchesFrom(topic, first)
    for (const { start } of batchesIn(bytes))
      for (; at < letters.length && letters[at]!.record.offset <= batchLastOffset(bytes, start); at++)
        if (batchBaseSequence(bytes, start) >= 0) copied.push(letters[at]!)
    if (letters[at] === first) throw new TimeoutError(`${topic.topic} does not return the dead letter ${first.id}`)
  }
  return copied
}
