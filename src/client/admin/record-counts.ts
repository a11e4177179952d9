/**
 * Counts the committed records between two offsets.
 *
 * Transaction markers, aborted records and the gaps of compaction have offsets too, so it reads the records. Where it
 * cannot, each offset counts as a record, and the result says that it is an upper limit.
 */
import type { RecordCount } from "../../core/base/record-count.js"
import { Errors } from "../../core/protocol/errors.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { Position } from "../positions/position.js"
import {
  allows,
  askBroker,
  describableTopics,
  type Inquirer,
  type TopicMetadata,
  withoutResult,
} from "./diagnosis/inquirer.js"
import type { TopicPartition } from "../cluster/routing.js"

/** For all partitions of one counter, so that a preview stays quick. */
const readOffsetsMax = 100_000
const fetchesMax = 200
const readBytesMax = 32 << 20
const fetchBytes = 256 << 10

/** The records from the start of a range up to `end`. The rest of the range is not known. */
interface Scanned {
  readonly records: number
  readonly end: number
}

export class RecordCounter {
  readonly #left = { offsets: readOffsetsMax, fetches: fetchesMax, bytes: readBytesMax }

  private constructor(
    private readonly clients: Inquirer,
    /** Those that the user may read. */
    private readonly topics: ReadonlyMap<string | null, TopicMetadata>,
  ) {}

  static async of(clients: Inquirer, places: readonly TopicPartition[]): Promise<RecordCounter> {
    const names = places.map(({ topic }) => topic)
    const topics = (await describableTopics(clients, names).catch(withoutResult)) ?? []
    const readable = topics.filter((each) => allows(each.topicAuthorizedOperations, "read"))
    return new RecordCounter(clients, new Map(readable.map((each) => [each.name, each])))
  }

  /** Between two offsets of the partition, in any order. The higher one is exclusive. */
  async count(place: TopicPartition, one: number, other: number): Promise<RecordCount> {
    const [from, to] = [Math.min(one, other), Math.max(one, other)]
    if (to - from > this.#left.offsets) return { records: to - from, isLimit: true }
    const { records, end } = await this.#scan(place, from, to)
    return { records: records + to - end, isLimit: end < to }
  }

  /** It ends early at an open transaction, at an unreadable record, and when the limits of the counter are reached. */
  async #scan({ topic, partition }: TopicPartition, from: number, to: number): Promise<Scanned> {
    const { recordBytesMax } = this.clients.env
    const position = new Position(topic, partition, { isReadCommitted: true, checkCrcs: true, recordBytesMax })
    position.seek(from)
    position.endOffset = to
    let records = 0
    try {
      while (position.offset < to && this.#left.offsets > 0) {
        const record = position.next()
        if (record !== undefined) {
          records++
          this.#left.offsets--
        } else if (position.offset < to && !(await this.#fetch(position))) break
      }
    } catch (error) {
      withoutResult(error)
    }
    return { records, end: Math.min(position.offset, to) }
  }

  /** False: it has added nothing to the position. */
  async #fetch(position: Position): Promise<boolean> {
    const { topic, partition } = position
    const known = this.topics.get(topic)
    const leader = known?.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId ?? -1
    if (leader < 0 || this.#left.fetches-- <= 0 || this.#left.bytes <= 0) return false
    const partitions = [{ partition, fetchOffset: position.fetchOffset!, partitionMaxBytes: fetchBytes }]
    const answer = await askBroker(this.clients, leader, fetch, {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: fetchBytes,
      isolationLevel: 1,
      topics: [{ topic, topicId: known!.topicId, partitions }],
      forgottenTopicsData: [],
    })
    // Each further partition would wait as long.
    if (answer === undefined) this.#left.fetches = 0
    const found = answer?.responses[0]?.partitions[0]
    if (found?.errorCode !== Errors.NONE || found.records === null) return false
    const bytes = position.add(found.records as Buffer, found.abortedTransactions ?? [])
    this.#left.bytes -= bytes
    return bytes > 0
  }
}
