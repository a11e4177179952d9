/**
 * Reads the state of a cluster: brokers, partitions and the quorum.
 *
 * The parts come from several responses, which can be a moment apart. `health.ts` and `plan.ts` evaluate the state.
 */
import type { BrokerId, Uuid } from "../../base/ids.js"
import { type Admin, ClientError, type QuorumDescription, type QuorumMember } from "../../client/index.js"
import { expectNoHiddenTopic, expectPermitted } from "./permissions.js"

export interface BrokerState {
  readonly id: BrokerId
  readonly host: string
  readonly port: number
  readonly rack: string | null
  /**
   * Brokers on the same machine fail together. Apache Kafka has no such setting, so each of its brokers has its own
   * machine.
   */
  readonly machine: string
  readonly fenced: boolean
}

export interface PartitionState {
  readonly topic: string
  readonly partition: number
  /** -1: none. */
  readonly leader: BrokerId
  readonly replicas: readonly BrokerId[]
  readonly isr: readonly BrokerId[]
  /** Brokers that have every record: the in-sync replicas and the eligible leaders. */
  readonly complete: readonly BrokerId[]
  readonly minIsr: number
  /** `min.insync.replicas`, also if there are fewer replicas. */
  readonly wantedMinIsr: number
  readonly adding: readonly BrokerId[]
  readonly removing: readonly BrokerId[]
}

export interface VoterState {
  readonly id: BrokerId
  readonly directoryId: Uuid
  readonly logEndOffset: number
  /** Difference to the end of the leader's log. */
  readonly lag: number
  /** Time since the last fetch. 0 for the leader; undefined if unknown. */
  readonly silentMs: number | undefined
  readonly endpoint: { readonly host: string; readonly port: number } | undefined
  /** Of all its controller listeners. */
  readonly addresses?: readonly string[]
}

export interface QuorumState {
  /** -1: none. */
  readonly leaderId: BrokerId
  readonly epoch: number
  readonly highWatermark: number
  readonly voters: readonly VoterState[]
  readonly observers: readonly VoterState[]
  /** Clocks of the brokers, compared with the one that is furthest behind. Empty: unknown. */
  readonly clocks: QuorumDescription["clocks"]
}

export interface ClusterState {
  readonly clusterId: string | null
  readonly brokers: readonly BrokerState[]
  readonly partitions: readonly PartitionState[]
  /** A text gives the reason why it is unknown. */
  readonly quorum: QuorumState | string
}

const machineSetting = "ottla.machine.id"
/** Topics whose settings are requested at the same time. */
const describedTopicsMax = 500
/** Time limit for a question to one broker. */
export const brokerTimeoutMs = 5_000

/** Errors: CommandError if ACLs hide a part of the state, unless `acceptHidden` is set. */
export async function readState(admin: Admin, { acceptHidden = false } = {}): Promise<ClusterState> {
  const check = acceptHidden ? () => {} : expectPermitted
  const topics = await admin.describeTopics()
  const names = topics.filter(({ error }) => error === undefined).map(({ name }) => name)
  if (!acceptHidden) await expectNoHiddenTopic(admin, new Set(names), brokerTimeoutMs)
  const described = await admin.describeCluster({ includeFenced: true })
  const [minIsrs, reassignments, quorum, brokers] = await Promise.all([
    minIsrsOf(admin, names, check),
    admin.listPartitionReassignments().catch((error: unknown) => {
      if (error instanceof ClientError) return error
      throw error
    }),
    readQuorum(admin, check),
    Promise.all(
      described.brokers.map(async ({ id, host, port, rack, isFenced }): Promise<BrokerState> => {
        const machine = isFenced ? undefined : await machineOf(admin, id, check)
        return { id, host, port, rack, machine: machine || `broker ${id}`, fenced: isFenced }
      }),
    ),
  ])
  // Only controllers know reassignments. Without a quorum, the other parts of the state are still useful.
  if (reassignments instanceof ClientError && typeof quorum !== "string") throw reassignments
  const moving = new Map(
    (reassignments instanceof ClientError ? [] : reassignments).map((each) => [nameOf(each), each]),
  )
  const partitions = topics.flatMap((topic) =>
    // The topic was deleted in the meantime.
    topic.error !== undefined
      ? []
      : topic.partitions.map(({ partition, leader, replicas, isr, eligibleLeaders }): PartitionState => {
          const reassignment = moving.get(nameOf({ topic: topic.name, partition }))
          return {
            topic: topic.name,
            partition,
            leader,
            replicas,
            isr,
            complete: [...isr, ...eligibleLeaders],
            // The number of in-sync replicas cannot exceed the number of replicas.
            minIsr: Math.min(minIsrs.get(topic.name) ?? 1, Math.max(1, replicas.length)),
            wantedMinIsr: minIsrs.get(topic.name) ?? 1,
            adding: reassignment?.adding ?? [],
            removing: reassignment?.removing ?? [],
          }
        }),
  )
  return {
    clusterId: described.clusterId,
    brokers,
    partitions: partitions.sort((a, b) => (a.topic < b.topic ? -1 : a.topic > b.topic ? 1 : a.partition - b.partition)),
    quorum,
  }
}

/** `min.insync.replicas` by topic, without topics that were deleted in the meantime. */
async function minIsrsOf(
  admin: Admin,
  topics: readonly string[],
  check: typeof expectPermitted,
): Promise<Map<string, number>> {
  const setting = "min.insync.replicas"
  const found = new Map<string, number>()
  for (let from = 0; from < topics.length; from += describedTopicsMax) {
    const resources = topics
      .slice(from, from + describedTopicsMax)
      .map((name) => ({ type: "topic", name, keys: [setting] }) as const)
    for (const { name, error, ...each } of await admin.describeConfigs(resources)) {
      check(error, `DescribeConfigs on topic ${name}`)
      const value = "configs" in each ? each.configs.find((config) => config.name === setting)?.value : undefined
      if (value != null) found.set(name, Number(value))
    }
  }
  return found
}

/** Undefined: the broker has no such setting or does not respond. */
async function machineOf(admin: Admin, id: BrokerId, check: typeof expectPermitted): Promise<string | undefined> {
  const resources = [{ type: "broker", name: String(id), keys: [machineSetting] }] as const
  const [described] = await admin.describeConfigs(resources, { timeoutMs: brokerTimeoutMs })
  check(described?.error, "DescribeConfigs on the cluster")
  if (described === undefined || described.error !== undefined) return undefined
  return described.configs.find(({ name }) => name === machineSetting)?.value ?? undefined
}

/** The quorum, or the reason why it is unknown. */
export async function readQuorum(admin: Admin, check = expectPermitted): Promise<QuorumState | string> {
  let quorum: QuorumDescription
  try {
    quorum = await admin.describeQuorum()
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
    check(error, "Describe on the cluster")
    return error.message
  }
  const { leaderId, leaderEpoch, highWatermark, voters, observers, clocks } = quorum
  const end = voters.find(({ id }) => id === leaderId)?.logEndOffset ?? highWatermark
  // All times are from the leader's clock, and its own time is the present.
  const nowMs = Math.max(0, ...[...voters, ...observers].map(({ lastFetchTimestamp }) => lastFetchTimestamp))
  const voter = ({ id, directoryId, logEndOffset, lastFetchTimestamp, endpoints }: QuorumMember): VoterState => ({
    id,
    directoryId,
    logEndOffset: Number(logEndOffset),
    lag: Math.max(0, Number(end - logEndOffset)),
    silentMs: id === leaderId ? 0 : lastFetchTimestamp < 0 ? undefined : nowMs - lastFetchTimestamp,
    endpoint: endpoints[0],
    addresses: endpoints.map(({ host, port }) => `${host}:${port}`),
  })
  return {
    leaderId,
    epoch: leaderEpoch,
    highWatermark: Number(highWatermark),
    voters: voters.map(voter),
    observers: observers.map(voter),
    clocks,
  }
}

export const nameOf = ({ topic, partition }: { topic: string; partition: number }): string => `${topic}-${partition}`
