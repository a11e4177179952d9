/** Admin requests about the records of partitions: offsets, producers and deletion. */
import { byTopic } from "../../core/base/group-by.js"
import { deleteRecords as deleteRecordsApi } from "../../core/protocol/messages/delete-records.js"
import { describeProducers as describeProducersApi } from "../../core/protocol/messages/describe-producers.js"
import { listOffsets as listOffsetsApi } from "../../core/protocol/messages/list-offsets.js"
import { firstRecordsSince } from "../cluster/record-times.js"
import {
  type AskNode,
  type CallOptions,
  matched,
  nameOf,
  outcome,
  type ItemOutcome,
  type Result,
  results,
  type Routing,
  type TopicPartition,
} from "../cluster/routing.js"
import { ConfigError } from "../errors.js"
import { isNameIn, isTime, namesOf, refuseWrongOffset, timeForm, wrongValue } from "../options/wrong-values.js"
import { type Time, timeMs } from "../options/time.js"

/**
 * "earliest": the first record. "latest": the end of the partition, after the last record. "maxTimestamp": the record
 * with the latest timestamp. "earliestLocal": the first record that is not only in tiered storage. "latestTiered": the
 * last record in tiered storage. A timestamp: the first record that is not older.
 */
export type OffsetAt = keyof typeof specials | { readonly timestamp: Time }

export interface OffsetQuery extends TopicPartition {
  /** Default: "latest". */
  readonly at?: OffsetAt
}

export interface FoundOffset {
  /** -1n: there is no such record. */
  readonly offset: bigint
  /** Timestamp of the record if it was searched by its timestamp. Otherwise -1. */
  readonly timestamp: number
  /** -1: not known. */
  readonly leaderEpoch: number
}

export interface Producing {
  readonly producerId: bigint
  readonly producerEpoch: number
  readonly lastSequence: number
  /** -1: none. */
  readonly lastTimestamp: number
  readonly coordinatorEpoch: number
  /** First offset of the open transaction. Undefined: no transaction is open. */
  readonly transactionStartOffset: bigint | undefined
}

const specials = { latest: -1, earliest: -2, maxTimestamp: -3, earliestLocal: -4, latestTiered: -5 } as const
const highWatermark = -1n

export const listOffsets = (
  routing: Routing,
  queries: readonly OffsetQuery[],
  options: CallOptions & { readonly readCommitted?: boolean } = {},
): Promise<Result<TopicPartition, FoundOffset>[]> => findOffsets(routing, queries, options, false)

/** With `passesAborted`, a time finds no aborted record, and an open transaction does not end its search. */
export async function findOffsets(
  routing: Routing,
  queries: readonly OffsetQuery[],
  options: CallOptions & { readonly readCommitted?: boolean },
  passesAborted: boolean,
): Promise<Result<TopicPartition, FoundOffset>[]> {
  const all = await listOffsetsWithMarkers(routing, queries, options)
  const searches = all.flatMap((each, index) => {
    const { topic, partition, at } = queries[index]!
    if (each.error !== undefined || typeof at !== "object") return []
    return { index, topic, partition, sinceMs: timeMs(at.timestamp), listed: { ...each, offset: Number(each.offset) } }
  })
  for (const [at, { value, error }] of (
    await firstRecordsSince(routing, searches, { ...options, passesAborted })
  ).entries()) {
    const { index, topic, partition } = searches[at]!
    all[index] = error ? { topic, partition, error } : { topic, partition, ...value, offset: BigInt(value.offset) }
  }
  return all
}

/** The broker's own answers, in which a time also finds the markers of transactions. */
export async function listOffsetsWithMarkers(
  routing: Routing,
  queries: readonly OffsetQuery[],
  { readCommitted = false, ...options }: CallOptions & { readonly readCommitted?: boolean } = {},
): Promise<Result<TopicPartition, FoundOffset>[]> {
  // A query can be any object with a partition, such as a record, so its other fields are not refused.
  if (queries.some((query) => query.at === undefined && "timestamp" in query && !("offset" in query)))
    throw new ConfigError("timestamp: a query of listOffsets has no such option. Write at: { timestamp }")
  for (const { at = "latest" } of queries)
    if (!isNameIn(specials, at) && !isTime(at)) throw wrongValue("at", at, [...namesOf(specials), timeForm])
  const outcomes = await routing.byLeader(
    queries,
    routing.begin(options, "readCommitted"),
    async (nodeId, items, call) => {
      const found = new Map<OffsetQuery, ItemOutcome<FoundOffset>>()
      await Promise.all(
        layersOf(items).map(async (layer) => {
          const answer = await routing.node(
            nodeId,
            listOffsetsApi,
            {
              replicaId: -1,
              isolationLevel: readCommitted ? 1 : 0,
              topics: [...byTopic(layer)].map(([name, partitions]) => ({
                name,
                partitions: partitions.map(({ partition, at = "latest" }) => ({
                  partitionIndex: partition,
                  timestamp: typeof at === "string" ? specials[at] : timeMs(at.timestamp),
                })),
              })),
              timeoutMs: routing.leftMs(call),
            },
            call,
          )
          const each = matched(layer, nameOf, answersOf(answer.topics), (response, item) =>
            outcome(response.errorCode, `partition ${nameOf(item)}`, {
              offset: BigInt(response.offset),
              timestamp: response.timestamp,
              leaderEpoch: response.leaderEpoch,
            }),
          )
          for (const [index, item] of layer.entries()) found.set(item, each[index]!)
        }),
      )
      return items.map((item) => found.get(item)!)
    },
  )
  return results(
    queries.map(({ topic, partition }) => ({ topic, partition })),
    outcomes,
  )
}

/** A request may contain a partition only once. So repeated partitions are divided among several requests. */
function layersOf<Item extends TopicPartition>(items: readonly Item[]): Item[][] {
  const layers: Item[][] = []
  const counts = new Map<string, number>()
  for (const item of items) {
    const layer = counts.get(nameOf(item)) ?? 0
    counts.set(nameOf(item), layer + 1)
    ;(layers[layer] ??= []).push(item)
  }
  return layers
}

/** Deletes the records before these offsets. "latest": all committed records. */
export async function deleteRecords(
  routing: Routing,
  partitions: readonly (TopicPartition & { readonly before: bigint | "latest" })[],
  options: CallOptions = {},
): Promise<Result<TopicPartition, { readonly logStartOffset: bigint }>[]> {
  for (const { before } of partitions) if (before !== "latest") refuseWrongOffset("before", before, ' or "latest"')
  const outcomes = await routing.byLeader(partitions, routing.begin(options), async (nodeId, items, call) => {
    const answer = await routing.node(
      nodeId,
      deleteRecordsApi,
      {
        topics: [...byTopic(items)].map(([name, own]) => ({
          name,
          partitions: own.map(({ partition, before }) => ({
            partitionIndex: partition,
            offset: Number(before === "latest" ? highWatermark : before),
          })),
        })),
        timeoutMs: routing.leftMs(call),
      },
      call,
    )
    return matched(items, nameOf, answersOf(answer.topics), ({ errorCode, lowWatermark }, item) =>
      outcome(errorCode, `partition ${nameOf(item)}`, { logStartOffset: BigInt(lowWatermark) }),
    )
  })
  return results(
    partitions.map(({ topic, partition }) => ({ topic, partition })),
    outcomes,
  )
}

export async function describeProducers(
  routing: Routing,
  partitions: readonly TopicPartition[],
  {
    broker,
    ...options
  }: CallOptions & {
    /** Asks this replica. Default: the leaders. */
    readonly broker?: number
  } = {},
): Promise<Result<TopicPartition, { readonly producers: readonly Producing[] }>[]> {
  const ask: AskNode<TopicPartition, { readonly producers: readonly Producing[] }> = async (nodeId, items, call) => {
    const answer = await routing.node(
      nodeId,
      describeProducersApi,
      {
        topics: [...byTopic(items)].map(([name, own]) => ({
          name,
          partitionIndexes: own.map(({ partition }) => partition),
        })),
      },
      call,
    )
    return matched(items, nameOf, answersOf(answer.topics), (response, item) =>
      outcome(
        response.errorCode,
        `partition ${nameOf(item)}`,
        {
          producers: response.activeProducers.map(({ producerId, currentTxnStartOffset, ...each }) => ({
            ...each,
            producerId: BigInt(producerId),
            transactionStartOffset: currentTxnStartOffset < 0 ? undefined : BigInt(currentTxnStartOffset),
          })),
        },
        response.errorMessage,
      ),
    )
  }
  const call = routing.begin(options, "broker")
  const outcomes = await (broker === undefined
    ? routing.byLeader(partitions, call, ask)
    : routing.byBroker(
        partitions.map((each) => ({ ...each, broker })),
        call,
        ask,
      ))
  return results(
    partitions.map(({ topic, partition }) => ({ topic, partition })),
    outcomes,
  )
}

function answersOf<Answer extends { readonly partitionIndex: number }>(
  topics: readonly { readonly name: string; readonly partitions: readonly Answer[] }[],
): [string, Answer][] {
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((each): [string, Answer] => [nameOf({ topic: name, partition: each.partitionIndex }), each]),
  )
}
