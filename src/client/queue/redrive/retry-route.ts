/**
 * Finds out whether the workers of a group read a retry topic, and prepares this topic for a redrive.
 *
 * Invariant: a job is written to a retry topic only when the group cannot start behind it.
 */
import { groupBy } from "../../../core/base/group-by.js"
import { hasLimit, queueRulesOf } from "../../../core/config/queue-rules.js"
import { pause } from "../../../core/env/waiting.js"
import { describeGroupDetails } from "../../admin/group-details.js"
import { isNotFound, Routing } from "../../cluster/routing.js"
import { ClientError, TimeoutError } from "../../errors.js"
import { retryTopicOf } from "../../../core/config/letter-topics.js"
import { redrivenOf } from "../../../core/protocol/job-headers.js"
import { type DeadLetter, isKafkaLetter, letterHeader, type LetterTopic, placeOfId, resultOf } from "./letters.js"
import { ensureOwnTopic } from "./own-topics.js"
import type { Progress } from "./progress.js"
import { untraced } from "../../options/options.js"

/** Time for each step. The longest is the wait until a worker has fetched from a new retry topic. */
const stepMsMax = 60_000
const startCheckMs = 500

export interface DescribedQueue {
  /** Of its present members. */
  readonly subscribedTopics: readonly string[]
  setting(name: string): string
}

/** Undefined: the group is no share group. Errors: those of the admin client. */
export async function readQueue({ client, admin, group }: LetterTopic): Promise<DescribedQueue | undefined> {
  const [described] = await describeGroupDetails(new Routing(client.cluster.env, client.cluster, stepMsMax), [group])
  if (isNotFound(described!.error) || resultOf(described).type !== "share") return undefined
  const { configs } = resultOf((await admin.describeConfigs([{ type: "group", name: group }]))[0])
  const { subscribedTopics = [] } = resultOf(described).details
  return { subscribedTopics, setting: (key) => configs.find((each) => each.name === key)?.value ?? "" }
}

const isDefined = ({ setting }: DescribedQueue, topic: string): boolean =>
  setting("ottla.queue.topics").split(",").includes(topic)

/** Members of any client cause these letters, so they do not show who reads the group. */
export const hasKafkaLetter = (found: readonly DeadLetter[]): boolean =>
  found.some(({ record, isUnreadable }) => !isUnreadable && isKafkaLetter(record))

/** `found`: letters from one topic. Errors: ClientError with the code `NO_MEMBERS`. */
export function readsRetryTopic({ group }: LetterTopic, queue: DescribedQueue, found: readonly DeadLetter[]): boolean {
  const source = found[0]!.origin.topic
  const name = retryTopicOf(group, source)
  // The leader of a retry topic would have a limit of its own.
  if (hasLimit(queueRulesOf(queue.setting))) return false
  // Present members know best: the group may have changed to workers of another client.
  if (queue.subscribedTopics.includes(source)) return queue.subscribedTopics.includes(name)
  const wasRead = isDefined(queue, name) || found.some(({ record }) => letterHeader(record, "retry.topic") === name)
  if (!wasRead || !hasKafkaLetter(found)) return wasRead
  const what = `no member of ${group} reads ${source} now, so it is unknown whether the group would get its dead letters from ${name}`
  throw new ClientError("NO_MEMBERS", `${what}. Start one of its consumers, and try again`, false)
}

/**
 * `found`: letters from one topic. Returns their retry topic, or undefined if nothing shows that the group reads it.
 * Errors: those of `readsRetryTopic`, of the admin client, of a consumer and of a producer.
 */
export async function openRetryTopic(
  letters: LetterTopic,
  found: readonly DeadLetter[],
  progress: Progress,
): Promise<string | undefined> {
  const queue = await readQueue(letters)
  if (queue === undefined || !readsRetryTopic(letters, queue, found)) return undefined
  const { setting } = queue
  const source = found[0]!.origin.topic
  const name = retryTopicOf(letters.group, source)
  await ensureOwnTopic(letters, name, {}, [source])
  if (!isDefined(queue, name) && setting("share.auto.offset.reset") !== "earliest") await fixStart(letters, name)
  if (setting("share.isolation.level") !== "read_committed") await closeAborted(letters, name, progress)
  return name
}

/** Apache Kafka stores a start offset only with an acknowledgement. Workers accept an empty record. */
async function fixStart({ client, admin, group }: LetterTopic, topic: string): Promise<void> {
  const { clock, timers } = client.cluster.env
  await using producer = client.producer(untraced({ linger: 0 }))
  for (const endMs = clock.monotonicMs() + stepMsMax; clock.monotonicMs() < endMs; await pause(timers, startCheckMs)) {
    const offsets = await admin.listShareGroupOffsets(group)
    if (offsets.some((each) => each.topic === topic && each.partition === 0 && each.offset >= 0n)) return
    const { error } = (await admin.alterShareGroupOffsets(group, [{ topic, partition: 0, offset: 0n }]))[0]!
    if (error === undefined) return
    if (error.code !== "NON_EMPTY_GROUP" && !error.retriable) throw error
    await producer.send({ topic, partition: 0, value: null })
  }
  const what = `no worker of ${group} has fetched from ${topic} within ${stepMsMax} ms, so its dead letters stay`
  throw new TimeoutError(`${what}. Try again when a worker is free, or when all have stopped`)
}

/** A group with `read_uncommitted` also gets the jobs of an aborted transaction. So they must not be sent again. */
async function closeAborted({ client, topicId, ends }: LetterTopic, topic: string, progress: Progress): Promise<void> {
  const partitions = [{ topic, partition: 0 }]
  await using consumer = client.consumer(untraced({ partitions, until: "latest", isolationLevel: "read_uncommitted" }))
  const examined = progress.examined.get(topic)
  if (examined !== undefined) consumer.seek(topic, 0, BigInt(examined))
  for await (const records of consumer.batches()) {
    const places = records
      .map((record) => redrivenOf(record)?.letter.split("@") ?? [])
      .flatMap(([id, ofTopic]) => (ofTopic === topicId ? [placeOfId(id!)] : []))
    const { offset, timestamp } = records.at(-1)!
    for (const [partition, own] of groupBy(places, ([index]) => index)) {
      const ranges = own.map(([, at]) => [at, at + 1] as const)
      if (partition < ends.length) progress.close(partition, ranges, timestamp)
    }
    progress.examined.set(topic, Number(offset) + 1)
  }
}
