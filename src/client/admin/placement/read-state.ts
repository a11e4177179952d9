/**
 * Reads the state of a cluster: brokers, partitions and the quorum.
 *
 * The parts come from several responses, which can be a moment apart. `health.ts` and `plan.ts` evaluate the state.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import {
  type BrokerState,
  type ClusterState,
  type PartitionState,
  type QuorumState,
  quorumStateOf,
} from "../cluster-state.js"
import { type ClusterHealth, diagnoseCluster } from "../diagnosis/cluster-health.js"
import { ClientError } from "../../errors.js"
import type { Admin } from "../admin.js"
import type { QuorumDescription } from "../cluster.js"
import { machineOfNode, unknownMachine } from "./nodes.js"
import { expectNoHiddenTopic, expectPermitted } from "./permissions.js"
import { effectiveMinIsr } from "../../../core/base/min-isr.js"

const machineSetting = "ottla.machine.id"
/** Topics whose settings are requested at the same time. */
const describedTopicsMax = 500
/** Time limit for a question to one broker. */
export const brokerTimeoutMs = 5_000

/** Errors: as `readState`. */
export const readHealth = (admin: Admin): Promise<ClusterHealth<ClusterState>> =>
  diagnoseCluster(admin, readState, brokerTimeoutMs)

/** Errors: HiddenStateError if ACLs hide a part of the state, unless `acceptHidden` is set. */
export async function readState(admin: Admin, { acceptHidden = false } = {}): Promise<ClusterState> {
  const check = acceptHidden ? () => {} : expectPermitted
  const topics = await admin.describeTopics()
  const names = topics.filter(({ error }) => error === undefined).map(({ name }) => name)
  if (!acceptHidden) await expectNoHiddenTopic(admin, new Set(names), brokerTimeoutMs)
  const described = await admin.describeCluster({ includeFenced: true })
  const [minIsrs, reassignments, quorum, brokers] = await Promise.all([
    topicSettings(admin, names, "min.insync.replicas", check),
    admin.listPartitionReassignments().catch((error: unknown) => {
      if (error instanceof ClientError) return error
      throw error
    }),
    readQuorum(admin, check),
    Promise.all(
      described.brokers.map(async ({ id, host, port, rack, isFenced }): Promise<BrokerState> => {
        const machine = isFenced ? undefined : await machineOf(admin, id, check)
        return { id, host, port, rack, machine: machine || unknownMachine(id), fenced: isFenced }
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
            minIsr: effectiveMinIsr(Number(minIsrs.get(topic.name) ?? 1), replicas, reassignment?.adding ?? []),
            wantedMinIsr: Number(minIsrs.get(topic.name) ?? 1),
            adding: reassignment?.adding ?? [],
            removing: reassignment?.removing ?? [],
          }
        }),
  )
  return {
    clusterId: described.clusterId,
    brokers: brokers.map((each) => ({ ...each, machine: machineOfNode(brokers, each) })),
    partitions: partitions.sort((a, b) => (a.topic < b.topic ? -1 : a.topic > b.topic ? 1 : a.partition - b.partition)),
    quorum,
  }
}

/** The values of a setting by topic, without topics that were deleted in the meantime. */
export async function topicSettings(
  admin: Admin,
  topics: readonly string[],
  setting: string,
  check = expectPermitted,
): Promise<Map<string, string>> {
  const found = new Map<string, string>()
  for (let from = 0; from < topics.length; from += describedTopicsMax) {
    const resources = topics
      .slice(from, from + describedTopicsMax)
      .map((name) => ({ type: "topic", name, keys: [setting] }) as const)
    for (const { name, error, ...each } of await admin.describeConfigs(resources)) {
      check(error, `DescribeConfigs on topic ${name}`)
      const value = "configs" in each ? each.configs.find((config) => config.name === setting)?.value : undefined
      if (value != null) found.set(name, value)
    }
  }
  return found
}

/** Undefined: the broker has no such setting or does not respond. */
async function machineOf(admin: Admin, id: BrokerId, check: typeof expectPermitted): Promise<string | undefined> {
  const resources = [{ type: "broker", name: String(id), keys: [machineSetting] }] as const
  const [described] = await admin.describeConfigs(resources, { timeout: brokerTimeoutMs })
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
  return quorumStateOf(quorum)
}

export const nameOf = ({ topic, partition }: { topic: string; partition: number }): string => `${topic}-${partition}`
