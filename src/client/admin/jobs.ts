/** Counts the ready, delayed, running and dead jobs of a queue. */
import { byTopic } from "../../core/base/group-by.js"
import { type QueueRules, queueRulesOf } from "../../core/config/queue-rules.js"
import { resultWithin } from "../../core/env/waiting.js"
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { describeJobs as describeApi } from "../../core/protocol/messages/queue-jobs.js"
import { clusterCapabilities } from "../cluster/capabilities.js"
import { BrokerError, ClientError } from "../errors.js"
import { describeDeliveries } from "./deliveries.js"
import { type Call, type CallOptions, type ItemOutcome, outcome, type Routing } from "../cluster/routing.js"
import { listShareGroupOffsets } from "./share-groups.js"
import type { JobCounts, PartitionJobs, TopicJobs } from "./topic-jobs.js"

export interface JobOptions extends CallOptions {
  /** Letters are read to count them, at most this number. Default: 100,000. */
  readonly deadMax?: number
}

/** Returns the numbers of open letters by the topic of their jobs. */
export type CountLetters = (
  queue: { readonly group: string; readonly deadLetterTopic: string | undefined },
  limits: { readonly max: number; readonly signal: AbortSignal },
) => Promise<ReadonlyMap<string, number>>

type Counted = ResponseOf<typeof describeApi>["partitions"][number]

const ranksMax = 10
const deadMaxDefault = 100_000
/** Letters are read for this share of the time that a call has left. */
const readingShare = 0.8

/** Sorted by topic. Errors: UNSUPPORTED_VERSION from Apache Kafka; ClientError. */
export async function describeJobs(
  routing: Routing,
  countLetters: CountLetters | undefined,
  groupId: string,
  { deadMax = deadMaxDefault, ...options }: JobOptions = {},
): Promise<TopicJobs[]> {
  const call = routing.begin(options, "deadMax")
  const what = `the jobs of group ${groupId}`
  const topicIds = new Map<string | null, string>()
  const places = await listShareGroupOffsets(routing, groupId, options)
  if (!(await clusterCapabilities(routing, call)).isOttla)
    throw new BrokerError(Errors.UNSUPPORTED_VERSION, what, "these brokers do not count jobs")
  await routing.one(call, async () => {
    const { topics } = await routing.topics([...byTopic(places).keys()], call)
    for (const { name, topicId } of topics) topicIds.set(name, topicId)
    return { value: undefined }
  })
  let letters: Promise<Letters | undefined> | undefined
  let rules: QueueRules | undefined
  let hasUnknownDead = false
  const ask = async (nodeId: number, batch: Readonly<typeof places>) => {
    const partitions = batch.map(({ topic, partition }) => ({ topicId: topicIds.get(topic)!, partition }))
    const answer = await routing.node(nodeId, describeApi, { groupId, partitions }, call)
    if (answer.errorCode !== Errors.NONE) throw new BrokerError(answer.errorCode, what)
    rules ??= queueRulesOf((setting) => answer.rules.find(({ name }) => name === setting)?.value)
    hasUnknownDead ||= answer.choosesLetterTopics
    const queue = { group: groupId, deadLetterTopic: answer.deadLetterTopic ?? undefined }
    if (countLetters !== undefined && deadMax > 0)
      letters ??= lettersWithin(routing, call, deadMax, (limits) => countLetters(queue, limits))
    return answer.partitions.map((each) => outcome(each.errorCode, what, each))
  }
  // Dead letters outlast the topics of their jobs.
  if (places.length === 0 && deadMax > 0)
    await routing.byCoordinator([{ groupId }], call, async (nodeId) => [{ value: await ask(nodeId, []) }])
  const [outcomes, earlier] = await Promise.all([
    routing.byLeader(places, call, ask),
    describeDeliveries(routing, groupId, options).catch(unknown),
  ])
  // Counting the jobs has made the leaders read their keys.
  const deliveries = rules?.unique ? await describeDeliveries(routing, groupId, options).catch(unknown) : earlier
  const dead = await letters
  const nowMs = routing.cluster.env.clock.wallMs()
  const ended = new Map(deliveries?.map((each) => [each.topic, each]))
  const all = places.map(({ topic, partition }, at) => ({
    topic,
    counted: outcomes[at]!.value,
    jobs: jobsOf(partition, outcomes[at]!, nowMs),
  }))
  const ofTopics = byTopic(all)
  return [...new Set([...ofTopics.keys(), ...(dead?.counts.keys() ?? [])])].sort().map((topic) => {
    const own = ofTopics.get(topic) ?? []
    const partitions = own.map(({ jobs }) => jobs)
    const { deleted = 0, replaced = 0, cancelled = 0, cancellations = 0 } = ended.get(topic) ?? {}
    return {
      topic,
      ...sumOfJobs(partitions),
      dead: dead === undefined ? null : (dead.counts.get(topic) ?? 0),
      hasMoreDead: dead?.hasMore === true || hasUnknownDead,
      ...(hasUnknownDead && { hasUnknownDead }),
      deleted,
      ...(rules?.hasPriorities && ranksOf(own.flatMap(({ counted }) => counted ?? []))),
      partitions,
      ...(rules && { rules }),
      ...(rules?.unique && { replaced, cancelled, cancellations }),
    }
  })
}

function ranksOf(partitions: readonly Counted[]): Pick<TopicJobs, "priorities" | "tenants"> {
  const sums = <Row extends { ready: number }>(rows: readonly Row[], nameOf: (row: Row) => unknown): Row[] =>
    Array.from(Map.groupBy(rows, nameOf).values(), (same) => ({
      ...same[0]!,
      ready: same.reduce((sum, { ready }) => sum + ready, 0),
    }))
  const priorities = sums(
    partitions.flatMap((each) => each.priorities),
    ({ priority }) => priority,
  )
  const tenants = sums(
    partitions.flatMap((each) => each.tenants),
    ({ tenant }) => tenant,
  )
  return {
    priorities: priorities.sort((a, b) => a.priority - b.priority).slice(0, ranksMax),
    tenants: tenants.sort((a, b) => b.ready - a.ready).slice(0, ranksMax),
  }
}

export interface Letters {
  readonly counts: ReadonlyMap<string, number>
  readonly hasMore: boolean
}

/** Undefined: they cannot be read. */
export async function lettersWithin(
  routing: Routing,
  call: Call,
  max: number,
  count: (limits: Parameters<CountLetters>[1]) => ReturnType<CountLetters>,
): Promise<Letters | undefined> {
  const { timers } = routing.cluster.env
  const late = new AbortController()
  const leftMs = routing.leftMs(call)
  const timer = timers.after(leftMs * readingShare, () => late.abort())
  const signal = call.signal === undefined ? late.signal : AbortSignal.any([late.signal, call.signal])
  const counts = await resultWithin(timers, leftMs, count({ max, signal }).catch(unknown)).finally(() => timer.cancel())
  return counts && { counts, hasMore: signal.aborted || [...counts.values()].reduce((a, b) => a + b, 0) >= max }
}

function unknown(error: unknown): undefined {
  if (!(error instanceof ClientError)) throw error
  return undefined
}

function jobsOf(partition: number, { value, error }: ItemOutcome<Counted>, nowMs: number): PartitionJobs {
  if (error !== undefined)
    return { partition, ...sumOfJobs([]), isCounted: false, firstUnfinishedOffset: null, obstacle: error.message }
  const { ready, delayed, running, awaitingLetter, startOffset, oldestReadyMs, obstacle } = value
  return {
    partition,
    ...sumOfJobs([{ ...value, oldestReadyAgeMs: oldestReadyMs < 0 ? null : nowMs - oldestReadyMs }]),
    isCounted: true,
    firstUnfinishedOffset: ready + delayed + running + awaitingLetter > 0 ? startOffset : null,
    obstacle,
  }
}

export function sumOfJobs(all: readonly JobCounts[]): JobCounts {
  const sum = (name: keyof JobCounts): number => all.reduce((total, each) => total + each[name]!, 0)
  const ages = all.flatMap(({ oldestReadyAgeMs }) => oldestReadyAgeMs ?? [])
  return {
    ready: sum("ready"),
    delayed: sum("delayed"),
    retrying: sum("retrying"),
    running: sum("running"),
    awaitingLetter: sum("awaitingLetter"),
    unexamined: sum("unexamined"),
    oldestReadyAgeMs: ages.length === 0 ? null : ages.reduce((a, b) => Math.max(a, b), 0),
  }
}

/** For `catch`, where the caller has another way for brokers without the request. */
export function ifUnsupported(error: unknown): undefined {
  if (!(error instanceof BrokerError) || error.errorCode !== Errors.UNSUPPORTED_VERSION) throw error
  return undefined
}
