/** Reads the present batches at given offsets of many partitions, with one request for each leader. */
import { byTopic } from "../../core/base/group-by.js"
import { zeroUuid } from "../../core/base/ids.js"
import { backoffMs } from "../../core/env/waiting.js"
import type { AbortedTransaction } from "../../core/protocol/aborted-transactions.js"
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { TimeoutError } from "../errors.js"
import {
  type Call,
  type CallOptions,
  type ItemOutcome,
  nameOf,
  outcome,
  type Routing,
  type TopicPartition,
} from "./routing.js"

/**
 * For records that a broker has but does not return. Ottla and Apache Kafka respond without batches while they download
 * a segment from the object store. A gap of compaction looks different: the response has the next batch, and the last
 * batch of a log stays, if necessary without records.
 */
export const withheldMsMax = 30_000
export const withheldPauseMs = { first: 10, max: 250 }

const responseBytesMax = 16 << 20
/** For each partition. Most readings end at their first batch. */
const roundBytes = { first: 16 << 10, max: 4 << 20 }

type Answer = ResponseOf<typeof fetch>["responses"][number]["partitions"][number]

export interface ReadPlace extends TopicPartition {
  readonly offset: number
}

export interface ReadBatches {
  /** Empty also before the end, if other partitions have filled the response or the records are withheld. */
  readonly bytes: Buffer
  /** The end of the readable records. Infinite if a quota has emptied the response. */
  readonly endOffset: number
  /** Only with `readCommitted`. */
  readonly aborted: readonly AbortedTransaction[]
}

export interface Reads {
  readonly readCommitted: boolean
  readonly partitionMaxBytes: number
}

/** A partition may be named once. Errors: as `Routing.each`. */
export async function batchesAt(
  routing: Routing,
  places: readonly ReadPlace[],
  { readCommitted, partitionMaxBytes }: Reads,
  call: Call,
): Promise<ItemOutcome<ReadBatches>[]> {
  return routing.byLeader(places, call, async (nodeId, own) => {
    const { topics } = await routing.topics([...byTopic(own).keys()], call)
    const ids = new Map(topics.map(({ name, topicId }) => [name, topicId]))
    const names = new Map(topics.map(({ name, topicId }) => [topicId, name]))
    const wanted = [...byTopic(own)].map(([topic, partitions]) => ({
      topic,
      topicId: ids.get(topic) ?? zeroUuid,
      partitions: partitions.map(({ partition, offset }) => ({ partition, fetchOffset: offset, partitionMaxBytes })),
    }))
    // The connection is shared and responses come in order, so the request must not wait.
    const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: responseBytesMax, isolationLevel: readCommitted ? 1 : 0 }
    const response = await routing.node(nodeId, fetch, { ...limits, topics: wanted, forgottenTopicsData: [] }, call)
    const answers = new Map<string, Answer>(
      response.responses.flatMap(({ topic, topicId, partitions }) =>
        partitions.map((each) => [`${topic || names.get(topicId)}-${each.partitionIndex}`, each] as const),
      ),
    )
    return own.map((place) => {
      const answer = answers.get(nameOf(place))
      return outcome(response.errorCode || (answer?.errorCode ?? Errors.NONE), `partition ${nameOf(place)}`, {
        bytes: (answer?.records as Buffer | null | undefined) ?? Buffer.alloc(0),
        endOffset: (readCommitted ? answer?.lastStableOffset : answer?.highWatermark) ?? Number.POSITIVE_INFINITY,
        aborted: answer?.abortedTransactions ?? [],
      })
    })
  })
}

export interface Rounds<Place extends ReadPlace> extends CallOptions {
  readonly readCommitted: boolean
  /** Where the reading goes on. It ends when there is no such place. */
  open(): readonly Place[]
  /** Returns the next offset that is needed in this place, or undefined if there is none. */
  got(place: Place, outcome: ItemOutcome<ReadBatches>): number | undefined | Promise<number | undefined>
}

/**
 * Reads in rounds of growing size. The `timeout` is for each request, because the length of the way is not known. A
 * place whose records are withheld for too long gets a TimeoutError as its outcome. Errors: as `Routing.each`.
 */
export async function readInRounds<Place extends ReadPlace>(
  routing: Routing,
  { readCommitted, open, got, ...options }: Rounds<Place>,
): Promise<void> {
  const { clock } = routing.cluster.env
  let [partitionMaxBytes, idleRounds, advancedMs] = [roundBytes.first, 0, clock.monotonicMs()]
  for (let places = open(); places.length > 0; places = open()) {
    // A request may name a partition only once.
    const asked = [...new Map(places.map((place) => [nameOf(place), place])).values()]
    const call = routing.begin(options)
    const outcomes =
      clock.monotonicMs() - advancedMs > withheldMsMax
        ? asked.map(withheld)
        : await batchesAt(routing, asked, { readCommitted, partitionMaxBytes }, call)
    let wasTooShort = false
    idleRounds++
    for (const [index, place] of asked.entries()) {
      const { offset } = place
      const next = await got(place, outcomes[index]!)
      if (next !== offset) [idleRounds, advancedMs] = [0, clock.monotonicMs()]
      wasTooShort ||= next !== undefined && next > offset
    }
    if (wasTooShort) partitionMaxBytes = Math.min(roundBytes.max, 4 * partitionMaxBytes)
    // A range can be read twice in a row.
    if (idleRounds > 1) await routing.pause(backoffMs(idleRounds - 1, withheldPauseMs.first, withheldPauseMs.max), call)
  }
}

const withheld = (place: ReadPlace): ItemOutcome<ReadBatches> => ({
  error: new TimeoutError(`${nameOf(place)}: the broker does not return offset ${place.offset}`),
})
