/**
 * Knows which dead letters of a group are closed: sent back, passed or dropped.
 *
 * A compacted topic of the group has one record for each dead-letter topic. The letters below the offsets of the group
 * `GROUP.redrive` are closed too. Earlier versions have only these offsets, which expire.
 */
import { redriveSuffix } from "../../../core/config/letter-topics.js"
import type { NewOffset } from "../../admin/group-offsets.js"
import { isNotFound } from "../../cluster/routing.js"
import { ClientError } from "../../errors.js"
import type { ProducerRecord } from "../../producer-record.js"
import { topicNameFor } from "../../../core/config/letter-topics.js"
import { mayRead, permitted } from "../retry-topics.js"
import type { Appends } from "./appends.js"
import { type LetterTopic, resultOf } from "./letters.js"
import { type OffsetRange, OffsetSet } from "./offset-set.js"
import { untraced, withoutWaiting } from "../../options/options.js"

interface Stored {
  readonly version: number
  readonly topicId: string
  readonly newestMs: number
  readonly closed: readonly (readonly OffsetRange[])[]
  readonly examined: readonly (readonly [string, number])[]
  readonly appends?: Appends | undefined
}

const version = 1
/** Keeps the record below 1 MiB. */
const rangesMax = 25_000

export const redriveGroupOf = (group: string): string => group + redriveSuffix
export const progressTopicOf = (group: string): string => topicNameFor(`${group}.redrive-progress`)

export class Progress {
  /** By partition. */
  readonly closed: OffsetSet[]
  /** By retry topic: the records before this offset are known to `closed`, or are never delivered. */
  readonly examined: Map<string, number>
  /** Records that may be in their own topics although their letters are open. */
  appends: Appends | undefined
  /** Some of it is only in offsets that expire. */
  isUnsaved = false
  /** No closed letter has a later timestamp. */
  #newestMs: number

  private constructor(
    private readonly letters: LetterTopic,
    stored: Stored | undefined,
  ) {
    this.closed = letters.ends.map((_, partition) => new OffsetSet(stored?.closed[partition]))
    this.examined = new Map(stored?.examined)
    // A copy of the topics can have other offsets.
    this.appends = stored?.topicId === letters.topicId ? stored.appends : undefined
    this.#newestMs = stored?.newestMs ?? 0
  }

  /** `exists`: the topic of the progress is known to exist. Errors: those of the admin client and of a consumer. */
  static async load(letters: LetterTopic, exists = false): Promise<Progress> {
    const { admin, group, ends } = letters
    const stored = exists || (await isReadable(letters)) ? await readStored(letters) : undefined
    const progress = new Progress(letters, stored && (await isAbout(letters, stored)) ? stored : undefined)
    for (const { topic, partition, offset } of await admin.listGroupOffsets(redriveGroupOf(group))) {
      const end = Math.min(Number(offset), ends[partition] ?? 0)
      if (topic !== letters.topic || end <= (progress.closed[partition]?.firstMissing ?? 0)) continue
      progress.close(partition, [[0, end]], letters.client.cluster.env.clock.wallMs())
      progress.isUnsaved = true
    }
    return progress
  }

  close(partition: number, ranges: readonly OffsetRange[], timestamp: number): void {
    this.closed[partition] = this.closed[partition]!.with(ranges)
    this.#newestMs = Math.max(this.#newestMs, timestamp)
  }

  offsetOf(partition: number): NewOffset {
    return { topic: this.letters.topic, partition, offset: BigInt(this.closed[partition]!.firstMissing) }
  }

  /** Errors: ClientError if too many single letters are closed. */
  toRecord(): ProducerRecord {
    const { group, topic, topicId } = this.letters
    const closed = this.closed.map(({ ranges }) => ranges)
    if (closed.flat().length > rangesMax) {
      const what = `more than ${rangesMax} single dead letters of ${topic} are closed between other records`
      throw new ClientError("TOO_MANY_SINGLE_LETTERS", `${what}. Send the older dead letters back without ids`, false)
    }
    const stored: Stored = {
      version,
      topicId,
      newestMs: this.#newestMs,
      closed,
      examined: [...this.examined],
      appends: this.appends,
    }
    return { topic: progressTopicOf(group), partition: 0, key: topic, value: JSON.stringify(stored) }
  }
}

async function isReadable({ client, admin, group }: LetterTopic): Promise<boolean> {
  const names = await permitted(client.cluster, [progressTopicOf(group)], mayRead)
  if (names.length === 0) return false
  const { error } = (await admin.describeTopics(names))[0]!
  if (error !== undefined && !isNotFound(error)) throw error
  return error === undefined
}

async function readStored({ client, group, topic }: LetterTopic): Promise<Stored | undefined> {
  const partitions = [{ topic: progressTopicOf(group), partition: 0 }]
  await using consumer = client.consumer(
    untraced(withoutWaiting({ partitions, until: "latest", isolationLevel: "read_committed" })),
  )
  let last: Buffer | null = null
  for await (const { key, value } of consumer) if (key?.toString() === topic) last = value
  if (last === null) return undefined
  const text = last.toString()
  if (text.startsWith(`{"version":${version},`)) return JSON.parse(text) as Stored
  const what = `the last record for ${topic} in ${progressTopicOf(group)} is not a progress of version ${version}`
  throw new ClientError("UNSUPPORTED_VERSION", `${what}. Use the client that has written it`, false)
}

/** A topic with another id is a copy, as in a mirror, or it was created again. Only a copy has the old letters. */
async function isAbout({ admin, topic, topicId, ends }: LetterTopic, stored: Stored): Promise<boolean> {
  if (stored.topicId === topicId) return true
  const firsts = await admin.listOffsets(ends.map((_, partition) => ({ topic, partition, at: { timestamp: 0 } })))
  return firsts.map(resultOf).some(({ offset, timestamp }) => offset >= 0n && timestamp <= stored.newestMs)
}
