/**
 * Checks the brokers that a request names for the replicas of new partitions, or calls `replica-placer.ts` to choose
 * them. Also creates the metadata record of a new partition.
 *
 * The invariant: two replicas of a partition are never on one machine, because one failure would take both. Source:
 * Kafka's ReplicationControlManager.
 */
import { type BrokerId, type Uuid, zeroUuid } from "../../../core/base/ids.js"
import { hasOpenDirectory } from "../../metadata/cordons.js"
import type { BrokerRegistration, MetadataImage } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors } from "../../../core/protocol/errors.js"
import { inTurn, type OrderedBroker } from "./broker-order.js"
import { machineOf, machinesOf } from "../../metadata/machines.js"
import { directoryFor, isActive } from "./controller-view.js"
import { failure, type Outcome } from "./outcome.js"
import type { ReplicaLoad } from "./replica-load.js"
import { placeReplicas } from "./replica-placer.js"
import type { CreatableTopic, TopicDefaults } from "./topics.js"
import { usualReplicas } from "../../../core/base/min-isr.js"
import { replicaChoices } from "../../metadata/replica-choice.js"

/** Partitions that one request may create (Kafka's MAX_PARTITIONS_PER_BATCH). */
export const partitionsPerRequestMax = 10_000

export function manualAssignment(image: MetadataImage, topic: CreatableTopic): Outcome<(readonly BrokerId[])[]> {
  if (topic.replicationFactor !== -1) {
    return failure(
      Errors.INVALID_REQUEST,
      "A manual partition assignment was specified, but replication factor was not set to -1.",
    )
  }
  if (topic.numPartitions !== -1) {
    return failure(
      Errors.INVALID_REQUEST,
      "A manual partition assignment was specified, but numPartitions was not set to -1.",
    )
  }
  const partitions: (readonly BrokerId[])[] = []
  const factor = topic.assignments[0]!.brokerIds.length
  for (const { partitionIndex, brokerIds } of topic.assignments) {
    if (partitions[partitionIndex] !== undefined) {
      return failure(
        Errors.INVALID_REPLICA_ASSIGNMENT,
        `Found multiple manual partition assignments for partition ${partitionIndex}`,
      )
    }
    const problem = assignmentProblem(image, brokerIds, factor) ?? noLeaderProblem(image, brokerIds, partitionIndex)
    if (problem !== undefined) return failure(Errors.INVALID_REPLICA_ASSIGNMENT, problem)
    if (partitionIndex < 0 || partitionIndex >= topic.assignments.length) {
      return failure(Errors.INVALID_REPLICA_ASSIGNMENT, "partitions should be a consecutive 0-based integer sequence")
    }
    partitions[partitionIndex] = brokerIds
  }
  return { ok: partitions }
}

/** `factor` undefined: any number of replicas is accepted. */
export function assignmentProblem(
  image: MetadataImage,
  brokerIds: readonly BrokerId[],
  factor: number | undefined,
): string | undefined {
  if (brokerIds.length === 0) return "The manual partition assignment includes an empty replica list."
  const twice = brokerIds.find((id, index) => brokerIds.indexOf(id) < index)
  if (twice !== undefined) return `The manual partition assignment includes the broker ${twice} more than once.`
  const unknown = brokerIds.find((id) => !image.brokers.has(id))
  if (unknown !== undefined)
    return `The manual partition assignment includes broker ${unknown}, but no such broker is registered.`
  if (factor !== undefined && brokerIds.length !== factor) {
    return `The manual partition assignment includes a partition with ${brokerIds.length} replica(s), but this is not consistent with previous partitions, which have ${factor} replica(s).`
  }
  const machines = brokerIds.map((id) => machineOf(image.brokers.get(id)!))
  const shared = machines.findIndex((machine, index) => machines.indexOf(machine) < index)
  if (shared === -1) return undefined
  const [other, one] = [brokerIds[machines.indexOf(machines[shared]!)], brokerIds[shared]]
  return `The manual partition assignment includes brokers ${other} and ${one}, which are on the same machine (${machines[shared]}): its failure would take both replicas.`
}

export const noLeaderProblem = (
  image: MetadataImage,
  brokerIds: readonly BrokerId[],
  partitionIndex: number,
): string | undefined =>
  brokerIds.some((id) => isActive(image, id))
    ? undefined
    : `All brokers specified in the manual partition assignment for partition ${partitionIndex} are fenced or in controlled shutdown.`

export function automaticAssignment(
  image: MetadataImage,
  topic: CreatableTopic,
  defaults: TopicDefaults,
  load: ReplicaLoad,
): Outcome<BrokerId[][]> {
  if (topic.replicationFactor < -1 || topic.replicationFactor === 0) {
    return failure(
      Errors.INVALID_REPLICATION_FACTOR,
      "Replication factor must be larger than 0, or -1 to use the default value.",
    )
  }
  if (topic.numPartitions < -1 || topic.numPartitions === 0) {
    return failure(Errors.INVALID_PARTITIONS, "Number of partitions was set to an invalid non-positive value.")
  }
  const numPartitions = topic.numPartitions === -1 ? defaults.numPartitions : topic.numPartitions
  // Checked before placing: a request may ask for two billion partitions.
  if (numPartitions > partitionsPerRequestMax) {
    return failure(Errors.POLICY_VIOLATION, "Excessively large number of partitions per request.")
  }
  if (!isLeftToCluster(topic, defaults)) {
    const factor = topic.replicationFactor === -1 ? defaults.replicationFactor! : topic.replicationFactor
    return place(image, 0, numPartitions, factor, defaults, load)
  }
  const whole = withStoppedBrokers(image)
  return place(whole, 0, numPartitions, Math.max(topic.replicationFactor, automaticReplicas(image)), defaults, load)
}

const isLeftToCluster = ({ replicationFactor, mayGrow }: CreatableTopic, defaults: TopicDefaults): boolean =>
  defaults.replicationFactor === undefined && (replicationFactor === -1 || mayGrow === true)

/** Returns the number of replicas of a topic for which nobody has chosen one. */
export const automaticReplicas = (image: MetadataImage): number =>
  Math.min(usualReplicas, Math.max(1, usableOf(withStoppedBrokers(image)).machines))

/** A broker that is stopping counts as stopped, so that a topic that is created during a restart gets all replicas. */
function withStoppedBrokers(image: MetadataImage): MetadataImage {
  if (![...image.brokers.values()].some(isLeaving)) return image
  const brokers = [...image.brokers].map(
    ([id, each]) => [id, isLeaving(each) ? { ...each, fenced: true } : each] as const,
  )
  return { ...image, brokers: new Map(brokers) }
}

/** Returns why a new topic has only `count` replicas. */
export function replicaChoiceOf(
  image: MetadataImage,
  topic: CreatableTopic,
  defaults: TopicDefaults,
  count: number,
): number {
  if (count >= usualReplicas) return replicaChoices.unknown
  const mayGrow = topic.assignments.length === 0 && (topic.mayGrow === true || isLeftToCluster(topic, defaults))
  return mayGrow && count >= automaticReplicas(image) ? replicaChoices.grows : replicaChoices.given
}

/** The brokers that can get new replicas. */
interface Usable {
  readonly brokers: readonly OrderedBroker[]
  readonly machines: number
  readonly someAreCordoned: boolean
  /** The settings for which this holds. */
  readonly configs: MetadataImage["configs"]
}

/** Images share their map of brokers until a registration changes. */
const usableByBrokers = new WeakMap<MetadataImage["brokers"], Usable>()

function usableOf(image: MetadataImage): Usable {
  const { brokers: all, configs } = image
  let usable = usableByBrokers.get(all)
  if (usable?.configs !== configs) {
    const registered = [...all.values()].filter((broker) => !isLeaving(broker))
    const open = registered.filter((broker) => hasOpenDirectory(image, broker))
    const someAreCordoned = open.length < registered.length
    usable = { brokers: inTurn(open), machines: machinesOf(open), someAreCordoned, configs }
    usableByBrokers.set(all, usable)
  }
  return usable
}

export function place(
  image: MetadataImage,
  first: number,
  count: number,
  factor: number,
  defaults: TopicDefaults,
  load?: ReplicaLoad,
): Outcome<BrokerId[][]> {
  const { brokers, machines, someAreCordoned } = usableOf(image)
  const impossible = (reason: string) =>
    failure(Errors.INVALID_REPLICATION_FACTOR, `Unable to replicate the partition ${factor} time(s): ${reason}`)
  if (factor <= 0) return impossible(`Invalid replication factor ${factor}: the replication factor must be positive.`)
  if (factor > brokers.length)
    return impossible(
      `The target replication factor of ${factor} cannot be reached because only ${brokers.length} broker(s) are registered${someAreCordoned ? " with a log directory that is not cordoned" : ""}.`,
    )
  if (factor > machines)
    return impossible(
      `The target replication factor of ${factor} cannot be reached because the ${brokers.length} registered broker(s)${someAreCordoned ? " with a log directory that is not cordoned" : ""} are on only ${machines} machine(s), and two replicas on one machine would fail together.`,
    )
  if (!brokers.some((broker) => !broker.fenced))
    return impossible("All brokers are currently fenced or in controlled shutdown.")
  // Like fenced brokers, these get replicas only where the others are not enough.
  const ranked = brokers.map((broker) => (defaults.isAvoided?.(broker.brokerId) ? { ...broker, fenced: true } : broker))
  const candidates = ranked.some((broker) => !broker.fenced) ? ranked : brokers
  return { ok: placeReplicas(candidates, first, count, factor, defaults.randomInt, load) }
}

/**
 * A controlled shutdown takes only seconds. A broker that has stopped is treated as one that failed: it gets replicas,
 * and fetches them when it returns. As in Apache Kafka, fencing ends a controlled shutdown.
 */
export const isLeaving = ({ inControlledShutdown, fenced }: BrokerRegistration): boolean =>
  inControlledShutdown && !fenced

/** The first active replica leads a new partition. The ISR has all active replicas. */
export function newPartition(
  image: MetadataImage,
  topicId: Uuid,
  partitionId: number,
  replicas: readonly BrokerId[],
  replicaChoice: number,
): MetadataRecord {
  const isr = replicas.filter((id) => isActive(image, id))
  return {
    type: "PartitionRecord",
    value: {
      partitionId,
      topicId,
      replicas: [...replicas],
      isr,
      removingReplicas: [],
      addingReplicas: [],
      leader: isr[0] ?? -1,
      leaderRecoveryState: 0,
      leaderEpoch: 0,
      partitionEpoch: 0,
      directories: replicas.map((id) => (image.brokers.has(id) ? directoryFor(image, id) : zeroUuid)),
      eligibleLeaderReplicas: null,
      lastKnownElr: null,
      replicaChoice,
    },
  }
}
