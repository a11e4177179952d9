/**
 * Checks elections and in-sync replicas in the committed metadata records: one leader per epoch, chosen from the
 * replicas that have all committed records (L4, L6).
 *
 * Computes the state of each partition after each committed record. It has its own rules and shares no code with the
 * controller. An unclean election is a violation, except for topics whose acknowledged records may be lost.
 */
import type { MetadataRecord } from "../../../src/broker/metadata/records.js"

interface State {
  replicas: readonly number[]
  addingReplicas: readonly number[]
  isr: readonly number[]
  elr: readonly number[]
  leader: number
  leaderEpoch: number
  partitionEpoch: number
  /** The directory of each replica, if known. */
  directories: readonly string[]
}

export interface PartitionRules {
  /** Number of in-sync replicas that a commit needs, limited by the number of replicas of the topic. */
  minInsyncReplicas(topicId: string): number
  /** True if acknowledged records may be lost, so that no replica has all of them. */
  mayBeUnclean(topicId: string): boolean
}

export class PartitionStates {
  /** Counts the records that begin or complete a reassignment. */
  replicaChanges = 0
  readonly #states = new Map<string, State>()
  readonly #fenced = new Set<number>()
  readonly #topics = new Map<string, string>()
  readonly #brokerEpochs = new Map<number, number>()

  constructor(
    readonly report: (what: string) => void,
    readonly rules: PartitionRules,
    /** Called when a partition has a leader in a new epoch. */
    readonly onLeader: (topicId: string, partition: number, leaderEpoch: number, leaderId: number) => void = () => {},
    readonly onUnfenced: (brokerId: number, brokerEpoch: number) => void = () => {},
  ) {}

  leaderOf(key: string): number {
    return this.#states.get(key)?.leader ?? -1
  }

  replicasOf(key: string): readonly number[] {
    return this.#states.get(key)?.replicas ?? []
  }

  isrOf(key: string): readonly number[] {
    return this.#states.get(key)?.isr ?? []
  }

  /** True if the broker is in sync in all of its replicas. */
  isInSync(brokerId: number): boolean {
    for (const { replicas, isr } of this.#states.values())
      if (replicas.includes(brokerId) && !isr.includes(brokerId)) return false
    return true
  }

  epochsOf(key: string): { readonly leaderEpoch: number; readonly partitionEpoch: number } | undefined {
    return this.#states.get(key)
  }

  brokerEpochOf(brokerId: number): number | undefined {
    return this.#brokerEpochs.get(brokerId)
  }

  nameOf(topicId: string): string | undefined {
    return this.#topics.get(topicId)
  }

  committed(record: MetadataRecord): void {
    switch (record.type) {
      case "TopicRecord":
        this.#topics.set(record.value.topicId, record.value.name)
        break
      case "RemoveTopicRecord":
        this.#topics.delete(record.value.topicId)
        for (const key of this.#states.keys()) if (key.startsWith(`${record.value.topicId}/`)) this.#states.delete(key)
        break
      case "PartitionRecord": {
        const { topicId, partitionId, eligibleLeaderReplicas, ...rest } = record.value
        const state = { ...rest, elr: eligibleLeaderReplicas ?? [] }
        this.#states.set(`${topicId}/${partitionId}`, state)
        this.#check(`${topicId}/${partitionId}`, state)
        this.onLeader(topicId, partitionId, rest.leaderEpoch, rest.leader)
        break
      }
      case "PartitionChangeRecord":
        this.#change(record.value)
        break
      case "RegisterBrokerRecord":
        this.#setFenced(record.value.brokerId, record.value.fenced)
        this.#brokerEpochs.set(record.value.brokerId, record.value.brokerEpoch)
        if (record.value.fenced) this.#leadsNothing(record.value.brokerId)
        break
      case "BrokerRegistrationChangeRecord":
        if (record.value.fenced !== 0) this.#setFenced(record.value.brokerId, record.value.fenced > 0)
        if (record.value.fenced > 0) this.#leadsNothing(record.value.brokerId)
        if (record.value.fenced < 0) this.onUnfenced(record.value.brokerId, record.value.brokerEpoch)
        if (record.value.logDirs.length > 0) this.#leadsNothingElsewhere(record.value.brokerId, record.value.logDirs)
        break
      case "ClearElrRecord":
        for (const [key, state] of this.#states)
          if (record.value.topicName === "" || this.#topics.get(topicOf(key)) === record.value.topicName) state.elr = []
        break
      default:
    }
  }

  #setFenced(brokerId: number, isFenced: boolean): void {
    if (isFenced) this.#fenced.add(brokerId)
    else this.#fenced.delete(brokerId)
  }

  #leadsNothing(brokerId: number): void {
    for (const [key, { leader }] of this.#states)
      if (leader === brokerId)
        this.report(`L6: ${this.#show(key)}: broker ${brokerId} is fenced, but is still the leader`)
  }

  /** Directories of a broker were removed. The broker must not lead partitions in them. */
  #leadsNothingElsewhere(brokerId: number, left: readonly string[]): void {
    for (const [key, { leader, replicas, directories }] of this.#states) {
      const directory = directories[replicas.indexOf(brokerId)]
      if (leader !== brokerId || directory === undefined || reserved.includes(directory) || left.includes(directory))
        continue
      this.report(
        `L6: ${this.#show(key)}: broker ${brokerId} is the leader, but no longer has the directory of its replica`,
      )
    }
  }

  #change(change: Extract<MetadataRecord, { type: "PartitionChangeRecord" }>["value"]): void {
    const key = `${change.topicId}/${change.partitionId}`
    const before = this.#states.get(key)
    if (before === undefined) {
      this.report(`L4: a PartitionChangeRecord changes ${key}, which does not exist`)
      return
    }
    const state: State = {
      replicas: change.replicas ?? before.replicas,
      addingReplicas: change.addingReplicas ?? before.addingReplicas,
      isr: change.isr ?? before.isr,
      elr: change.eligibleLeaderReplicas ?? before.elr,
      leader: change.leader === -2 ? before.leader : change.leader,
      leaderEpoch: before.leaderEpoch + (change.leader === -2 ? 0 : 1),
      partitionEpoch: before.partitionEpoch + 1,
      directories: change.directories ?? before.directories,
    }
    this.#states.set(key, state)
    if (change.replicas !== null) this.replicaChanges += 1
    const mayBeUnclean = this.rules.mayBeUnclean(change.topicId)
    const isNew = state.leader >= 0 && state.leader !== before.leader
    // A replica that the leader has just added to the in-sync replicas may become leader immediately: at the end of a
    // reassignment, or when the leader hands over and stays in sync.
    const isTakenIn = change.replicas !== null || state.isr.includes(before.leader)
    if (isNew && !isTakenIn && !mayBeUnclean && ![...before.isr, ...before.elr].includes(state.leader))
      this.report(
        `L6: ${this.#show(key)}: broker ${state.leader} was elected, but neither the in-sync replicas (${before.isr.join()}) nor the eligible leaders (${before.elr.join()}) included it`,
      )
    if (isNew && this.#fenced.has(state.leader))
      this.report(`L6: ${this.#show(key)}: broker ${state.leader} was elected, although it is fenced`)
    const joining = state.isr.find((id) => !before.isr.includes(id) && this.#fenced.has(id))
    if (joining !== undefined)
      this.report(`L6: ${this.#show(key)}: broker ${joining} was added to the in-sync replicas, although it is fenced`)
    if (change.leaderRecoveryState > 0 && !mayBeUnclean)
      this.report(
        `L6: ${this.#show(key)}: the election of broker ${state.leader} was unclean, which this topic does not allow`,
      )
    this.#check(key, state)
    if (change.leader !== -2) this.onLeader(change.topicId, change.partitionId, state.leaderEpoch, state.leader)
  }

  #check(key: string, { replicas, addingReplicas, isr, elr, leader }: State): void {
    const name = this.#show(key)
    if (new Set(replicas).size !== replicas.length)
      this.report(`L6: ${name}: a broker occurs twice in the replicas ${replicas.join()}`)
    if (new Set(isr).size !== isr.length || isr.some((each) => !replicas.includes(each)))
      this.report(
        `L6: ${name}: in-sync replicas ${isr.join()} must be different members of the replicas ${replicas.join()}`,
      )
    if (elr.some((each) => isr.includes(each) || !replicas.includes(each)))
      this.report(
        `L6: ${name}: eligible leaders ${elr.join()} must be replicas that are not in sync; in sync ${isr.join()}, replicas ${replicas.join()}`,
      )
    const enough = Math.min(replicas.length - addingReplicas.length, this.rules.minInsyncReplicas(topicOf(key)))
    if (elr.length > 0 && isr.length >= enough)
      this.report(
        `L6: ${name}: eligible leaders ${elr.join()} must be removed when enough replicas are in sync: ${isr.join()}`,
      )
    if (leader >= 0 && !isr.includes(leader))
      this.report(`L6: ${name}: broker ${leader} is the leader, but the in-sync replicas are ${isr.join()}`)
  }

  #show(key: string): string {
    return `${this.#topics.get(topicOf(key)) ?? topicOf(key)}-${key.slice(key.indexOf("/") + 1)}`
  }
}

/** Reserved directory ids: unassigned, lost and migrating. */
const reserved: readonly string[] = ["AAAAAAAAAAAAAAAAAAAAAA", "AAAAAAAAAAAAAAAAAAAAAQ", "AAAAAAAAAAAAAAAAAAAAAg"]

const topicOf = (key: string): string => key.slice(0, key.indexOf("/"))
