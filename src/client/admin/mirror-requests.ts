/** Sends the requests of exact mirrors, which only Ottla's brokers have. */
import { zeroUuid } from "../../core/base/ids.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { alterMirror, mirrorActions } from "../../core/protocol/messages/alter-mirror.js"
import { describeMirrors } from "../../core/protocol/messages/describe-mirrors.js"
import { ClientError } from "../errors.js"
import { withSchemasApart } from "./mirror-gate.js"
import { type MirrorDescription, type MirroredPartition, type MirrorSummary, mirrorStates } from "./mirror-types.js"
import { type Call, outcome, type Result, type Routing } from "../cluster/routing.js"

type Values = Readonly<Record<string, string | null>>

export interface TopicChange {
  readonly name: string
  readonly topicId?: string
  readonly partitions?: number
  readonly replicationFactor?: number
  readonly settings?: Values
  readonly chain?: readonly string[]
  readonly startsAgain?: boolean
}

export interface MirrorChange {
  readonly settings?: Values
  readonly values?: Values
  readonly topics?: readonly TopicChange[]
}

const topicsPerRequestMax = 500
const entriesOf = (values: Values = {}) => Object.entries(values).map(([name, value]) => ({ name, value }))
const notFound = (name: string) => new ClientError("MIRROR_NOT_FOUND", `there is no mirror ${name}`, false)

/** Returns the result of each topic. Throws an error of the whole request. */
export async function changeMirror(
  routing: Routing,
  call: Call,
  mirror: string,
  action: keyof typeof mirrorActions,
  { settings, values, topics = [] }: MirrorChange = {},
): Promise<Result<{ readonly name: string }>[]> {
  const results: Result<{ readonly name: string }>[] = []
  for (let at = 0; at === 0 || at < topics.length; at += topicsPerRequestMax) {
    const request: RequestInputOf<typeof alterMirror> = {
      ...{ mirror, action: mirrorActions[action], settings: entriesOf(settings), values: entriesOf(values) },
      topics: topics.slice(at, at + topicsPerRequestMax).map(({ chain = [], topicId = zeroUuid, ...topic }) => ({
        ...{ ...topic, topicId, chain: [...chain] },
        settings: entriesOf(topic.settings),
      })),
    }
    const answered = await routing.one(call, async () => {
      const { errorCode, errorMessage, topics: found } = await routing.any(alterMirror, request, call)
      if (errorCode === Errors.RESOURCE_NOT_FOUND) return { error: notFound(mirror) }
      return outcome(errorCode, `mirror ${mirror}`, found, errorMessage)
    })
    for (const { name, errorCode, errorMessage } of answered) {
      const { error } = outcome(errorCode, `topic ${name}`, {}, errorMessage)
      results.push(error === undefined ? { name } : { name, error })
    }
  }
  return results
}

type Described = ResponseOf<typeof describeMirrors>

/** What any broker knows from the metadata. */
export const mirrorMetadata = (
  routing: Routing,
  call: Call,
  request: RequestInputOf<typeof describeMirrors>,
): Promise<Described> =>
  routing.one(call, async () => {
    const answer = await routing.any(describeMirrors, request, call)
    return outcome(answer.errorCode, "the mirrors", answer)
  })

const shownSettings = ({ settings }: Described["mirrors"][number]): Record<string, string> =>
  Object.fromEntries(settings.map(({ name, value }) => [name, value ?? "[hidden]"]))

export function summaryOf(mirror: Described["mirrors"][number], described: Described): MirrorSummary {
  const topics = described.topics.filter((topic) => topic.mirror === mirror.name)
  const partitionsByState: Record<string, number> = {}
  for (const { state } of topics.flatMap(({ partitions }) => partitions))
    partitionsByState[mirrorStates[state]!] = (partitionsByState[mirrorStates[state]!] ?? 0) + 1
  const source = shownSettings(mirror)["bootstrap.servers"] ?? ""
  return { name: mirror.name, mode: "exact", source, topics: topics.length, partitionsByState }
}

export interface MirrorView {
  readonly description: MirrorDescription
  /** The broker that copies the metadata. Undefined: none has responded. */
  readonly linkBroker: number | undefined
  readonly metadataOffset: number
}

/** A broker that does not respond must not delay a fail-over. */
const brokerWaitMsMax = 3000
/** Beyond the longest wait of a fetch, a source counts as silent after this time. */
const silenceMsMax = 3000
const known = (value: number | undefined): number | null => (value === undefined || value < 0 ? null : value)

/** Combines the responses of all brokers, because only a leader knows the progress of its partitions. */
export async function viewMirror(routing: Routing, call: Call, name: string): Promise<MirrorView> {
  const answers = await routing.one(call, async () => {
    const { brokers } = await routing.topics([], call)
    const brief = routing.begin({ timeout: brokerWaitMsMax, signal: call.signal })
    const asked = await Promise.allSettled(
      brokers.map(async ({ nodeId }) => ({
        ...(await routing.node(nodeId, describeMirrors, { mirrors: [name], topics: null }, brief)),
        nodeId,
      })),
    )
    const found = asked.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []))
    if (found.length === 0 && asked[0]?.status === "rejected") throw asked[0].reason
    found.sort((a, b) => b.metadataOffset - a.metadataOffset)
    return outcome(found[0]?.errorCode ?? Errors.LEADER_NOT_AVAILABLE, `mirror ${name}`, found)
  })
  const newest = answers[0]!
  const [mirror] = newest.mirrors
  if (mirror === undefined) throw notFound(name)
  const led = new Map<string, Described["topics"][number]["partitions"][number]>()
  for (const { topicId, partitions } of answers.toReversed().flatMap(({ topics }) => topics))
    for (const each of partitions) if (each.isLeader) led.set(`${topicId}${each.partitionIndex}`, each)
  const settings = shownSettings(mirror)
  let silentMs = 0
  const mirroredTopics = newest.topics
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name: topic, topicId, partitions }) => ({
      ...{ name: topic, sourceName: topic },
      partitions: partitions.map((stored): MirroredPartition => {
        const leader = led.get(`${topicId}${stored.partitionIndex}`)
        const state = mirrorStates[stored.state]!
        if (state === "MIRRORING") silentMs = Math.max(silentMs, leader?.sourceAgeMs ?? 0)
        const noLeader = leader === undefined && state !== "STOPPED" ? "It has no leader that responds." : null
        return {
          ...{ partition: stored.partitionIndex, state, problem: leader?.problem ?? stored.problem ?? noLeader },
          sourceOffset: known(leader?.sourceOffset),
          mirroredOffset: known(state === "STOPPED" ? stored.lastMirroredOffset : leader?.mirroredOffset),
          ...{ lagRecords: known(leader?.lagRecords), lagMs: known(leader?.lagMs) },
        }
      }),
    }))
  const link = answers.find(({ mirrors }) => (mirrors[0]?.tasks.length ?? 0) > 0)
  const { tasks, skipped } = link?.mirrors[0] ?? mirror
  const isSilent = silentMs > Number(settings["mirror.fetch.wait.max.ms"] ?? 500) + silenceMsMax
  const running = newest.topics.find(({ partitions }) => partitions.some((p) => mirrorStates[p.state] !== "STOPPED"))
  const description = {
    ...summaryOf(mirror, newest),
    ...{ settings, mirroredTopics, sourceClusterId: running?.chain[0] ?? null },
    tasks: tasks.map((task) => ({ ...task, sinceSuccessMs: known(task.sinceSuccessMs) })),
    failBackNotes: mirror.failBackNotes,
    skipped: withSchemasApart(skipped as MirrorDescription["skipped"]),
    sourceProblem: isSilent ? `the source has not responded for ${Math.round(silentMs / 1000)} s` : null,
  } as MirrorDescription
  return { description, linkBroker: link?.nodeId, metadataOffset: newest.metadataOffset }
}
