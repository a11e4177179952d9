/**
 * Checks that acknowledged and committed records are on enough disks (L1, L6, L8, R4).
 *
 * When a leader sends an acknowledgement or a high watermark, the disks of all machines are compared: the topic's
 * number of synced copies must exist, and every in-sync replica must have one. Metadata must be on a majority of the
 * voters. The committed metadata defines the in-sync replicas; while a change may be in flight, the old ones are not
 * checked.
 */
import { decodeRecord } from "../../../src/broker/metadata/records.js"
import { isControlBatch } from "../../../src/core/protocol/batch-header.js"
import { recordsOf } from "../../../src/core/protocol/record-batch.js"
import type { CommittedRecords } from "../../checkers/cluster/committed-records.js"
import type { PartitionStates } from "../../checkers/cluster/partition-states.js"
import { type DiskLogs, isDurable, metadataTopic, type StoredLog } from "../../disk-logs.js"
import type { ClusterModel, ClusterTopic } from "./model.js"
import type { ClusterMember } from "./cluster-member.js"

export const metadataKey = `${metadataTopic}/0`

interface Batch {
  readonly baseOffset: number
  readonly checksum: number
}

export class CopiesWatch {
  readonly #newDisks = new Set<string>()

  constructor(
    readonly model: ClusterModel,
    readonly disks: ReadonlyMap<string, DiskLogs>,
    readonly members: ReadonlyMap<string, ClusterMember>,
    readonly states: PartitionStates,
    readonly committed: CommittedRecords,
  ) {}

  get hasNewDisk(): boolean {
    return this.#newDisks.size > 0
  }

  newDisk(name: string): void {
    this.#newDisks.add(name)
  }

  /** A batch was acknowledged for all in-sync replicas, or is below a leader's high watermark. */
  promised(key: string, topic: ClusterTopic, batch: Batch, promise: () => string): void {
    const copies: string[] = []
    for (const [name, disk] of this.disks)
      if (disk.copies(key, topic.name).some((log) => holds(log, batch))) copies.push(name)
    const replicas = this.states.replicasOf(key).length
    const least = Math.max(1, Math.min(topic.minInsyncReplicas, replicas) - (this.hasNewDisk ? 1 : 0))
    if (copies.length < least)
      this.model.violated(
        `acknowledged records are synced (L1 L8): ${promise()}, but is synced only on ${copies.join() || "no node"}; ${least} copies are required`,
      )
    const missing = this.#inSync(key).find(
      (name) => !copies.includes(name) && !this.#lacksNothing(name, key, topic, batch),
    )
    if (missing !== undefined && !this.#changesOnTheWay(key))
      this.model.violated(
        `in-sync replicas have all acknowledged records (L1 L6): ${promise()}, but ${missing} is in sync and has not synced it; synced on ${copies.join() || "no node"}`,
      )
  }

  /** A follower reports the offset up to which it has its leader's log. */
  positionReported(name: string, key: string, topic: ClusterTopic, position: number): void {
    const end = this.committed.endOf(key)
    if (position >= end || topic.lossAllowed.has(partitionOf(key)) || !topic.isLive) return
    if (!this.#inSync(key).includes(name) || this.#changesOnTheWay(key)) return
    this.model.violated(
      `in-sync replicas have all acknowledged records (L1 L6): ${name} is in sync, but fetches ${topic.partitionName(partitionOf(key))} from offset ${position}, below the high watermark ${end}`,
    )
  }

  /** A leader of the quorum reports that all records below `offset` are committed. */
  metadataCommitted(leader: string, offset: number): void {
    const voters = [...this.members.values()].filter(({ spec }) => spec.isController)
    const holders = voters.filter(({ name, mustRefuse }) => {
      // The node's earlier reports refer to a disk that is now in another machine.
      if (mustRefuse || this.#newDisks.has(name)) return true
      const log = this.disks.get(name)!.log(metadataKey, metadataTopic)
      // Records in a snapshot are no longer in a batch.
      if (log === undefined || log.batches.length === 0 || log.startOffset >= offset) return true
      const last = log.at(offset - 1)
      return last !== undefined && isDurable(last)
    })
    if (holders.length <= voters.length / 2)
      this.model.violated(
        `committed metadata is on a majority of disks (R4 R6): ${leader} reports offset ${offset} as committed, but only ${holders.map(({ name }) => name).join() || "none"} of ${voters.length} voters synced it`,
      )
  }

  /** Names of the in-sync nodes that have their own disks. */
  #inSync(key: string): string[] {
    const isr = this.states.isrOf(key)
    const names: string[] = []
    for (const { name, spec, mustRefuse } of this.members.values())
      if (isr.includes(spec.id) && !mustRefuse && !this.#newDisks.has(name)) names.push(name)
    return names
  }

  /** True if the node's log begins later or is empty. */
  #lacksNothing(name: string, key: string, topic: ClusterTopic, { baseOffset }: Batch): boolean {
    if (!topic.hasDeletions.has(partitionOf(key))) return false
    const copies = this.disks.get(name)!.copies(key, topic.name)
    return copies.some(({ batches, startOffset }) => batches.length === 0 || startOffset > baseOffset)
  }

  /**
   * Returns whether any node may know of a newer committed change of the partition, because it commits the change
   * itself.
   */
  #changesOnTheWay(key: string): boolean {
    const from = this.committed.endOf(metadataKey)
    for (const disk of this.disks.values()) {
      const log = disk.log(metadataKey, metadataTopic)
      if (log === undefined) continue
      for (let at = log.indexOf(from); at < log.batches.length; at++) {
        const bytes = log.bytes(log.batches[at]!)
        if (!isControlBatch(bytes) && changes(bytes, key)) return true
      }
    }
    return false
  }
}

const partitionOf = (key: string): number => Number(key.slice(key.indexOf("/") + 1))

function holds(log: StoredLog, { baseOffset, checksum }: Batch): boolean {
  const stored = log.at(baseOffset)
  return stored?.baseOffset === baseOffset && stored.checksum === checksum && isDurable(stored)
}

function changes(batch: Buffer, key: string): boolean {
  for (const { value } of recordsOf(batch, 0)) {
    if (value === null) continue
    const record = decodeRecord(value)
    if (record.type === "RemoveTopicRecord" && key.startsWith(record.value.topicId)) return true
    if (record.type !== "PartitionChangeRecord" && record.type !== "PartitionRecord") continue
    if (`${record.value.topicId}/${record.value.partitionId}` === key) return true
  }
  return false
}
