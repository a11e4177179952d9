/**
 * Decides on the new state of an existing partition. Only this file elects leaders and changes in-sync sets.
 *
 * Completes reassignments, keeps the eligible leaders, elects, and raises the leader epoch. The caller says why a
 * change is needed and which brokers are active. The invariant: a leader is in the ISR, and every committed record is
 * on a member of ISR or ELR, unless an unclean election gave it up. Source: Kafka's PartitionChangeBuilder; KIP-455,
 * 497, 841, 966.
 */
import { invariant } from "../../../core/base/assert.js"
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import type { PartitionImage } from "../../metadata/image.js"
import type { ValueOf } from "../../metadata/records.js"
import { effectiveMinIsr } from "../../../core/base/min-isr.js"

/**
 * `online`: the leader stays if it can lead, otherwise the first replica with every committed record leads.
 * `preferred`: the first replica leads if it can, otherwise as `online`. `unclean`: as `online`, and if no active
 * replica has every committed record, any active one leads.
 */
export type Election = "preferred" | "online" | "unclean"

export const noLeader = -1
export const leaderRecovery = { recovered: 0, recovering: 1 } as const

export interface PartitionRules {
  /** Whether the broker is unfenced and not stopping. */
  canLead(brokerId: BrokerId): boolean
  /** Whether the broker has the directory of its replica. Undefined: the directory was never reported. */
  hasDirectory(brokerId: BrokerId, directoryId: Uuid | undefined): boolean
  /** The broker is active, but it was stuck or slow, or is demoted: it leads only if no other replica can. */
  isDemoted(brokerId: BrokerId): boolean
  /** False: the replica is full or still stuck, so even a demoted one is a better leader. */
  takesRecords(brokerId: BrokerId, directoryId: Uuid | undefined): boolean
  /** `min.insync.replicas`, also if there are fewer replicas. */
  readonly minInsyncReplicas: number
  readonly elrEnabled: boolean
  /** The directory of a replica that no other source names. */
  directoryOf(brokerId: BrokerId): Uuid
}

/** The wanted changes. Fields that are not given stay as they are. */
export interface PartitionTarget {
  readonly isr?: readonly BrokerId[]
  readonly replicas?: readonly BrokerId[]
  readonly addingReplicas?: readonly BrokerId[]
  readonly removingReplicas?: readonly BrokerId[]
  readonly leaderRecoveryState?: number
  /** The directories by broker. */
  readonly directories?: ReadonlyMap<BrokerId, Uuid>
  /**
   * This replica may lack records that it acknowledged, so it is no longer an eligible leader. It must not be in `isr`
   * either.
   */
  readonly uncleanReplica?: BrokerId
  /** This replica certainly lacks its records, so it cannot even be the last known leader. */
  readonly emptyReplica?: BrokerId
  /** The leader must forget the positions of its followers, and refuse the fetches that are on their way. */
  readonly needsNewEpoch?: boolean
  readonly election?: Election
}

export type PartitionChange = {
  -readonly [Name in keyof ValueOf<"PartitionChangeRecord">]?: ValueOf<"PartitionChangeRecord">[Name]
}

interface Membership {
  readonly replicas: readonly BrokerId[]
  readonly addingReplicas: readonly BrokerId[]
  readonly removingReplicas: readonly BrokerId[]
  readonly isr: readonly BrokerId[]
}

/** The fields of the change record, or undefined if nothing changes. */
export function changePartition(
  before: PartitionImage,
  target: PartitionTarget,
  rules: PartitionRules,
): PartitionChange | undefined {
  const members = completeReassignment({
    replicas: target.replicas ?? before.replicas,
    addingReplicas: target.addingReplicas ?? before.addingReplicas,
    removingReplicas: target.removingReplicas ?? before.removingReplicas,
    isr: target.isr ?? before.isr,
  })
  let { isr } = members
  let elr = eligibleLeaders(before, members, target, rules)
  let recovery = target.leaderRecoveryState ?? before.leaderRecoveryState
  const { leader, isUnclean } = elect(before, members, elr, target, rules)
  if (isUnclean) {
    // Records that only other replicas had are given up. The leader must recover its log before it serves.
    isr = [leader]
    elr = []
    recovery = leaderRecovery.recovering
  } else if (leader !== noLeader && !isr.includes(leader)) {
    // KIP-966: a member of the ELR has every committed record, so the election is clean.
    isr = [leader]
    // The minimum may have been lowered since: then the leader commits alone, and the others fall behind.
    elr = isr.length >= minimum(members, rules) ? noBrokers : elr.filter((id) => id !== leader)
  }
  // Without eligible leaders, the last member stays in the ISR, because only the ISR says which brokers may lead.
  if (isr.length === 0 && !rules.elrEnabled) isr = lastMembers(before, members.replicas, target)
  const broken = brokenRule({ replicas: members.replicas, isr, elr, leader })
  // Stored metadata is input. If it breaks a rule already, the controller must still be able to change it.
  invariant(broken === undefined || brokenRule(before) !== undefined, broken!)
  invariant(leader === noLeader || rules.canLead(leader), "a fenced broker must not lead")
  const change: PartitionChange = {}
  const shrinks = before.replicas.some((id) => !members.replicas.includes(id))
  // Replicas that knew a removed one as a follower must stop counting it, so the epoch rises. A smaller ISR needs no
  // new epoch (KAFKA-15021).
  if (leader !== before.leader || shrinks) change.leader = leader
  if (target.needsNewEpoch === true) change.leader = leader
  if (!same(isr, before.isr)) change.isr = [...isr]
  if (!same(elr, before.elr)) change.eligibleLeaderReplicas = [...elr]
  const lastKnown = lastKnownLeader(before, isr, leader, target, rules)
  if (!same(lastKnown, before.lastKnownElr)) change.lastKnownElr = [...lastKnown]
  if (!same(members.replicas, before.replicas)) change.replicas = [...members.replicas]
  if (!same(members.addingReplicas, before.addingReplicas)) change.addingReplicas = [...members.addingReplicas]
  if (!same(members.removingReplicas, before.removingReplicas)) change.removingReplicas = [...members.removingReplicas]
  if (recovery !== before.leaderRecoveryState) change.leaderRecoveryState = recovery
  const directories = directoriesOf(before, members.replicas, target, rules)
  if (directories !== undefined) change.directories = directories
  return isEmpty(change) ? undefined : change
}

type Roles = Pick<PartitionImage, "replicas" | "isr" | "elr" | "leader">

const isUnique = (ids: readonly BrokerId[]): boolean => ids.every((id, index) => ids.indexOf(id) === index)

const invariants: readonly (readonly [meaning: string, holds: (roles: Roles) => boolean])[] = [
  ["a partition must have a replica", ({ replicas }) => replicas.length > 0],
  ["a broker has at most one replica of a partition", ({ replicas }) => isUnique(replicas)],
  ["an in-sync broker must count once", ({ isr }) => isUnique(isr)],
  ["an in-sync broker must have a replica", ({ isr, replicas }) => isr.every((id) => replicas.includes(id))],
  ["an eligible leader must have a replica", ({ elr, replicas }) => elr.every((id) => replicas.includes(id))],
  ["an eligible leader must not be in sync", ({ elr, isr }) => !elr.some((id) => isr.includes(id))],
  ["a leader must be in sync", ({ leader, isr }) => leader === noLeader || isr.includes(leader)],
]

const brokenRule = (roles: Roles): string | undefined => invariants.find(([, holds]) => !holds(roles))?.[0]

function isEmpty(change: PartitionChange): boolean {
  for (const _ in change) return false
  return true
}

function same<T>(a: readonly T[], b: readonly T[]): boolean {
  if (a === b) return true
  if (a.length !== b.length) return false
  for (let index = 0; index < a.length; index++) if (a[index] !== b[index]) return false
  return true
}

/**
 * KIP-455: a reassignment is complete when every remaining replica is in sync. The removed ones leave the ISR in the
 * same change.
 */
function completeReassignment(members: Membership): Membership {
  const { replicas, addingReplicas, removingReplicas, isr } = members
  if (addingReplicas.length === 0 && removingReplicas.length === 0) return members
  const staying = replicas.filter((id) => !removingReplicas.includes(id))
  const stayingIsr = isr.filter((id) => !removingReplicas.includes(id))
  if (staying.length === 0 || staying.some((id) => !stayingIsr.includes(id))) return members
  return { replicas: staying, addingReplicas: [], removingReplicas: [], isr: stayingIsr }
}

function lastMembers(
  { isr }: PartitionImage,
  replicas: readonly BrokerId[],
  { emptyReplica }: PartitionTarget,
): readonly BrokerId[] {
  const staying = isr.filter((id) => replicas.includes(id) && id !== emptyReplica)
  return staying.length > 0 || emptyReplica !== undefined ? staying : replicas.slice(0, 1)
}

const noBrokers: readonly BrokerId[] = []

/** The number of in-sync replicas that a commit needs. */
const minimum = ({ replicas, addingReplicas }: Membership, { minInsyncReplicas }: PartitionRules): number =>
  effectiveMinIsr(minInsyncReplicas, replicas, addingReplicas)

/**
 * KIP-966: while the ISR is below the minimum, the high watermark does not move, so a member that leaves then has every
 * committed record. At the minimum or above, only the ISR counts.
 */
function eligibleLeaders(
  before: PartitionImage,
  members: Membership,
  { uncleanReplica, emptyReplica }: PartitionTarget,
  rules: PartitionRules,
): readonly BrokerId[] {
  const { replicas, isr } = members
  if (!rules.elrEnabled || isr.length >= minimum(members, rules)) return noBrokers
  const stays = (id: BrokerId): boolean =>
    !isr.includes(id) && id !== uncleanReplica && id !== emptyReplica && replicas.includes(id)
  const elr = before.elr.filter(stays)
  for (const id of before.isr) if (stays(id) && !elr.includes(id)) elr.push(id)
  return elr
}

function elect(
  before: PartitionImage,
  { replicas, isr }: Membership,
  elr: readonly BrokerId[],
  { election = "online", emptyReplica, directories }: PartitionTarget,
  rules: PartitionRules,
): { leader: BrokerId; isUnclean: boolean } {
  const eligible = isr.length === 0 ? elr : isr
  const directoryOf = (id: BrokerId): Uuid | undefined => directories?.get(id) ?? replicaDirectory(before, id)
  const isAvailable = (id: BrokerId): boolean => rules.canLead(id) && rules.hasDirectory(id, directoryOf(id))
  const canLead = (id: BrokerId): boolean => eligible.includes(id) && isAvailable(id)
  const canWrite = (id: BrokerId): boolean => canLead(id) && rules.takesRecords(id, directoryOf(id))
  const isBest = (id: BrokerId): boolean => !rules.isDemoted(id) && canWrite(id)
  const order = [election === "preferred" ? replicas[0]! : before.leader, before.leader, ...replicas]
  const clean = order.find(isBest) ?? order.find(canWrite) ?? order.find(canLead)
  if (clean !== undefined) return { leader: clean, isUnclean: false }
  const [lastKnown] = before.lastKnownElr
  if (
    rules.elrEnabled &&
    isr.length === 0 &&
    elr.length === 0 &&
    before.lastKnownElr.length === 1 &&
    lastKnown !== emptyReplica &&
    replicas.includes(lastKnown!) &&
    isAvailable(lastKnown!)
  ) {
    // KIP-966, balanced recovery: with no eligible leader left, the last known leader has the most records.
    return { leader: lastKnown!, isUnclean: true }
  }
  if (election !== "unclean") return { leader: noLeader, isUnclean: false }
  const anyone = replicas.find(isAvailable)
  return anyone === undefined ? { leader: noLeader, isUnclean: false } : { leader: anyone, isUnclean: true }
}

/** The leader at the time when the ISR became empty, until a new one is elected. */
function lastKnownLeader(
  before: PartitionImage,
  isr: readonly BrokerId[],
  leader: BrokerId,
  { emptyReplica }: PartitionTarget,
  { elrEnabled }: PartitionRules,
): readonly BrokerId[] {
  if (!elrEnabled || leader !== noLeader) return noBrokers
  const known =
    isr.length === 0 && before.isr.length > 0 && before.leader !== noLeader ? [before.leader] : before.lastKnownElr
  return emptyReplica === undefined ? known : known.filter((id) => id !== emptyReplica)
}

/** Undefined: unchanged. */
function directoriesOf(
  before: PartitionImage,
  replicas: readonly BrokerId[],
  { directories }: PartitionTarget,
  rules: PartitionRules,
): Uuid[] | undefined {
  if (directories === undefined && same(replicas, before.replicas)) return undefined
  const after = replicas.map((id) => directories?.get(id) ?? replicaDirectory(before, id) ?? rules.directoryOf(id))
  return same(after, before.directories) ? undefined : after
}

/** Undefined if the broker has no replica, or its directory was never reported. */
export function replicaDirectory(partition: PartitionImage, brokerId: BrokerId): Uuid | undefined {
  const slot = partition.replicas.indexOf(brokerId)
  return slot === -1 ? undefined : partition.directories[slot]
}

export const isReassigning = ({ addingReplicas, removingReplicas }: PartitionImage): boolean =>
  addingReplicas.length > 0 || removingReplicas.length > 0
