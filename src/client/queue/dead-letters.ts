/** Shows, counts, sends back and drops the dead letters of a group. `redrive/` does the work. */
import { defaultDeadLetterTopic } from "../../core/config/letter-topics.js"
import { isNotFound } from "../cluster/routing.js"
import type { ClientCore } from "../core.js"
import { ConfigError, optionError } from "../errors.js"
import { limitOption } from "../options/options.js"
import type { Producer } from "../producer/producer.js"
import { deliveryMsMax } from "./redrive/appends.js"
import { groupOption } from "./options.js"
import {
  type Confines,
  type DeadLetter,
  type LetterTopic,
  openLetters,
  placeOfId,
  resultOf,
  type Selection,
} from "./redrive/letters.js"
import { OffsetSet } from "./redrive/offset-set.js"
import { type LetterVisitor, previewRedrive } from "./redrive/preview.js"
import { Progress, redriveGroupOf } from "./redrive/progress.js"
import { Redrive } from "./redrive/redrive.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"

export { type DeadLetter, unreadableHeader } from "./redrive/letters.js"

export interface DeadLetterOptions {
  /** The group of a queue or of consumers. Letters of other groups in the same topic are ignored. */
  readonly group: string
  /** Default: the group's name and ".dead-letters". It can be the `errors.deadletterqueue.topic.name` of the group. */
  readonly deadLetterTopic?: string | undefined
}

const deadLettersOptionNames: OptionNames<DeadLetterOptions> = { group: true, deadLetterTopic: true }

export interface RedriveOptions {
  /** Largest number of letters. Default: 100 for `peek`, otherwise all. */
  readonly max?: number | undefined
  /** Only the letters with these values of `id`. Those that are not open are ignored, so a call can be repeated. */
  readonly ids?: readonly string[] | undefined
  /** Ends the call, which then returns what it has done. */
  readonly signal?: AbortSignal | undefined
}

const letterSelectionOptionNames: OptionNames<RedriveOptions> = { max: true, ids: true, signal: true }

export interface SendBackOptions extends RedriveOptions {
  /** Also sends the letters that would count as `outdated`, `replaced` or `cancelled`. Default: false. */
  readonly includeOutdated?: boolean | undefined
  /** Appends records to their topic although groups of other clients may get them again. Default: false. */
  readonly includeOtherGroups?: boolean | undefined
}

const redriveOptionNames: OptionNames<SendBackOptions> = {
  ...letterSelectionOptionNames,
  includeOutdated: true,
  includeOtherGroups: true,
}

export interface Redriven {
  /** Number of records that the group gets again. */
  readonly sent: number
  /** Number of letters that were passed because they have no content, and their records are damaged or deleted. */
  readonly unreadable: number
  /** Number of letters that were passed because they would replace newer values in a compacted topic, if any. */
  readonly outdated?: number
  /** With `unique`: number of letters that were passed for another job of their key, if any. */
  readonly replaced?: number
  /** With `unique`: number of letters that were passed because a tombstone has cancelled their jobs, if any. */
  readonly cancelled?: number
}

const peekedDefault = 100

export const deadLetterTopicOf = defaultDeadLetterTopic

export class DeadLetters {
  readonly topic: string
  /** A consumer group. No letter below its offsets in `topic` is open. Also the transactional id of a redrive. */
  readonly redriveGroup: string
  readonly #group: string
  readonly #isTopicNamed: boolean

  /** Errors: ConfigError. */
  constructor(
    private readonly client: ClientCore,
    private readonly producer: (deliveryTimeoutMs: number) => Producer,
    options: DeadLetterOptions,
  ) {
    refuseUnknownOptions("deadLetters", options, deadLettersOptionNames)
    this.#group = groupOption(options.group)
    this.#isTopicNamed = options.deadLetterTopic !== undefined
    this.topic = options.deadLetterTopic ?? deadLetterTopicOf(this.#group)
    if (typeof this.topic !== "string" || this.topic === "")
      throw optionError("deadLetterTopic", "it is not the name of a topic")
    this.redriveGroup = redriveGroupOf(this.#group)
  }

  /**
   * Returns the open letters: those that are neither sent back nor dropped, the oldest of each partition first. Changes
   * nothing. Errors: BrokerError, also if a given `deadLetterTopic` does not exist; those of a consumer.
   */
  async peek(options: RedriveOptions = {}): Promise<DeadLetter[]> {
    const selection = selectionOf(options, peekedDefault)
    const topic = await this.#find()
    if (topic === undefined) return []
    const found: (readonly DeadLetter[])[] = []
    for await (const { letters } of openLetters(topic, (await Progress.load(topic)).closed, selection))
      found.push(letters)
    return found.flat()
  }

  /**
   * Like `peek`, in the order of partitions and offsets, from the letter with the id `from` on.
   * @internal
   */
  async page(from: string, max: number): Promise<DeadLetter[]> {
    const [first, offset] = placeOfId(from)
    const topic = await this.#describe()
    const closed = (await Progress.load(topic)).closed.map((set, at) => (at === first ? set.with([[0, offset]]) : set))
    const found: DeadLetter[] = []
    for (let partition = first; partition < topic.ends.length; partition++) {
      const ends = topic.ends.map((end, at) => (at === partition ? end : 0))
      const selection = { max: max - found.length, ids: undefined, signal: undefined }
      for await (const { letters } of openLetters({ ...topic, ends }, closed, selection)) found.push(...letters)
    }
    return found
  }

  /**
   * The offset of the first open letter of a partition, or `below` if none is before that.
   * @internal
   */
  async firstOpen(partition: number, below: number): Promise<number> {
    const topic = await this.#describe()
    const ends = topic.ends.map((end, at) => (at === partition ? Math.min(end, below) : 0))
    const end = ends[partition] ?? 0
    const firstOutside = async (closed: readonly OffsetSet[]): Promise<number> => {
      for await (const { letters } of openLetters({ ...topic, ends }, closed, selectionOf({ max: 1 })))
        if (letters[0] !== undefined) return Number(letters[0].record.offset)
      return end
    }
    // A group with an unreadable progress must not keep a topic in which it has no letter.
    if ((await firstOutside(ends.map(() => new OffsetSet()))) === end) return end
    return firstOutside((await Progress.load(topic)).closed)
  }

  /** Returns the number of open letters, which it reads. It is 0 if the topic does not exist. Errors: as `peek`. */
  async count(options: RedriveOptions = {}): Promise<number> {
    return [...(await this.countByTopic(options)).values()].reduce((sum, count) => sum + count, 0)
  }

  /**
   * Like `count`, by the topic of the jobs.
   * @internal
   */
  async countByTopic(options: RedriveOptions): Promise<Map<string, number>> {
    const selection = selectionOf(options)
    const topic = await this.#describe().catch((error: unknown) =>
      isNotFound(error) ? undefined : Promise.reject(error),
    )
    const counts = new Map<string, number>()
    if (topic === undefined) return counts
    for await (const { letters } of openLetters(topic, (await Progress.load(topic)).closed, selection))
      for (const { origin } of letters) counts.set(origin.topic, (counts.get(origin.topic) ?? 0) + 1)
    return counts
  }

  /**
   * Gives the records of the open letters to the group again, with new attempts. A queue gets each once, through
   * its retry topic. For consumers they are appended to their own topics, and Ottla's other groups skip them. Letters
   * that `unique` or a compacted topic makes outdated are closed without being sent, and a warning names them.
   * Errors: those of `peek` and of a producer; ClientError with the code `NO_MEMBERS` if Kafka's dead letters need a
   * running member, and `OTHER_GROUPS` if it needs `includeOtherGroups`. The next call continues with the letters that
   * are still open.
   */
  async redrive(options: SendBackOptions = {}): Promise<Redriven> {
    return this.redriveWithin({}, options)
  }

  /**
   * Like `redrive`, after a preview.
   * @internal
   */
  async redriveWithin(confines: Confines, options: SendBackOptions): Promise<Redriven> {
    const { selection, includeOutdated } = sendBackOptions(options)
    const topic = await this.#find()
    if (topic === undefined) return { sent: 0, unreadable: 0 }
    await using producer = this.producer(deliveryMsMax)
    const redrive = new Redrive(topic, { ...selection, ...confines }, producer, includeOutdated)
    await redrive.run()
    const { sent, unreadable } = redrive.counts
    return { sent, unreadable, ...redrive.leftOut.counts }
  }

  /**
   * Counts what `redrive` would do. Errors: as `peek`.
   * @internal
   */
  async preview(options: SendBackOptions, below?: Confines["below"], visit?: LetterVisitor): Promise<Redriven> {
    const { selection, includeOutdated } = sendBackOptions(options)
    const topic = await this.#find()
    return topic === undefined
      ? { sent: 0, unreadable: 0 }
      : previewRedrive(topic, { ...selection, below }, includeOutdated, visit)
  }

  /** Closes letters without sending them back. Their records stay in the topic. Errors: as `redrive`. */
  async drop(options: RedriveOptions & { readonly ids: readonly string[] }): Promise<{ readonly dropped: number }> {
    const selection = selectionOf(options)
    if (selection.ids === undefined) throw new ConfigError("ids: name the dead letters to drop")
    const topic = await this.#find()
    if (topic === undefined) return { dropped: 0 }
    const redrive = new Redrive(topic, selection, undefined)
    await redrive.run()
    return { dropped: redrive.counts.dropped }
  }

  /** Undefined: the default topic does not exist yet. A missing topic that the caller has named can be a typo. */
  #find(): Promise<LetterTopic | undefined> {
    return this.#describe().catch((error: unknown) =>
      isNotFound(error) && !this.#isTopicNamed ? undefined : Promise.reject(error),
    )
  }

  async #describe(): Promise<LetterTopic> {
    const { client, topic } = this
    const admin = client.impatientAdmin()
    const { topicId, partitions } = resultOf((await admin.describeTopics([topic]))[0])
    const found = await admin.listOffsets(partitions.map(({ partition }) => ({ topic, partition })))
    return { client, admin, group: this.#group, topic, topicId, ends: found.map((end) => Number(resultOf(end).offset)) }
  }
}

/** Errors: ConfigError. */
function selectionOf(options: RedriveOptions, maxDefault = Number.POSITIVE_INFINITY): Selection {
  refuseUnknownOptions("a call of peek, count or drop", options, letterSelectionOptionNames)
  const { ids, signal } = options
  if (ids !== undefined && !Array.isArray(ids)) throw new ConfigError("ids: it is not a list")
  for (const id of ids ?? []) placeOfId(id)
  return { max: limitOption("max", options.max, maxDefault, 1), ids: ids && new Set(ids), signal }
}

/** Errors: ConfigError. */
function sendBackOptions(options: SendBackOptions): { selection: Selection; includeOutdated: boolean } {
  refuseUnknownOptions("redrive", options, redriveOptionNames)
  const { includeOutdated = false, includeOtherGroups = false, ...rest } = options
  for (const [name, value] of Object.entries({ includeOutdated, includeOtherGroups }))
    if (typeof value !== "boolean") throw new ConfigError(`${name}: it is neither true nor false`)
  return { selection: { ...selectionOf(rest), includeOtherGroups }, includeOutdated }
}
