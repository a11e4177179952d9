/**
 * Raises the epoch of a streams group when its members, topics or settings change, and computes its target assignment.
 *
 * As in Kafka, heartbeats find these changes. A group whose topics are not ready has a target without tasks.
 */
import { type Assignment, sameAssignment } from "../../../../core/assignment/assignor.js"
import { assignTasks } from "../../../../core/assignment/streams-sticky.js"
import { MetadataHashes } from "../consumer/metadata-hash.js"
import { assignmentDelayMs, inlineTargetBytesMax } from "../consumer/target-assignment.js"
import { type GroupRecord, type Now, nothingToWrite } from "../contract.js"
import type { Membership } from "./membership.js"
import * as record from "./records.js"
import { type StreamsGroup, type StreamsMember, targetOrNothing } from "./streams-group.js"
import { targetOf, tasksInRole } from "./tasks.js"
import type { Configuration, Topology } from "./topology.js"

/** The group as it will be after the records of a heartbeat. */
export interface Draft {
  readonly group: StreamsGroup
  readonly topology: Topology
  readonly configuration: Configuration
  /** Its records may not be replayed yet. */
  readonly member?: StreamsMember
  /** The id of the static member whose place `member` takes. */
  readonly replacedId?: string | undefined
  readonly records: GroupRecord[]
  groupEpoch: number
}

export interface Target {
  readonly epoch: number
  /** Of the member of the draft. */
  readonly tasks: Assignment
  /** Set if the group waits before its next assignment. */
  readonly delay?: { readonly ms: number; readonly setting: string }
}

const standbySetting = "num.standby.replicas"
/** Size of a target record without its tasks. */
const targetRecordBytes = 160
/** Size of a task in a target record, if it is the member's only one of its subtopology. */
const taskBytes = 12

const taskCountsOf = ({ topics }: Configuration): ReadonlyMap<string, number> | undefined =>
  topics.status === "ready" ? topics.taskCounts : undefined

export class Targets {
  readonly #hashes = new MetadataHashes()

  constructor(private readonly membership: Membership) {}

  configure(topology: Topology): Configuration {
    return topology.configuredIn(this.membership.context.image(), this.#hashes)
  }

  /** Raises the group epoch if a `reason` is given, or if topics or settings have changed. */
  updateEpoch(draft: Draft, reason: string | undefined, now: Now): void {
    const { context } = this.membership
    const { groupId, metadata } = draft.group
    const { metadataHash, topics } = draft.configuration
    const validatedTopologyEpoch = topics.status === "ready" ? draft.topology.epoch : -1
    const value = String(context.settings.streamsStandbyReplicas(groupId))
    if (metadataHash !== metadata.metadataHash || validatedTopologyEpoch !== metadata.validatedTopologyEpoch)
      reason ??= "the metadata of a topic of the topology has changed"
    if (metadata.lastAssignmentConfigs?.find(({ key }) => key === standbySetting)?.value !== value)
      reason ??= "the number of standby replicas has changed"
    if (reason === undefined) return
    const epoch = ++draft.groupEpoch
    const lastAssignmentConfigs = [{ key: standbySetting, value }]
    draft.records.push(
      record.groupMetadata(groupId, {
        ...metadata,
        epoch,
        metadataHash,
        validatedTopologyEpoch,
        lastAssignmentConfigs,
      }),
    )
    context.note(groupId, { type: "rebalance-started", generation: epoch, reason }, now)
  }

  /** Returns the newest target. Computes it first if it is due. */
  update(draft: Draft & { readonly member: StreamsMember }, now: Now): Target {
    const { group, member } = draft
    const { groupId } = group
    const { settings } = this.membership.context
    const last = { epoch: group.assignmentEpoch, tasks: targetOrNothing(group, draft.replacedId ?? member.memberId) }
    if (draft.groupEpoch <= group.assignmentEpoch) return last
    const initialMs = this.membership.live(groupId)!.firstAssignmentMs - now.monotonicMs
    if (initialMs > 0) return { ...last, delay: { ms: initialMs, setting: "initial rebalance delay" } }
    const intervalMs = assignmentDelayMs(group, settings.streamsAssignmentIntervalMs(groupId), now)
    if (intervalMs > 0) return { ...last, delay: { ms: intervalMs, setting: "assignment interval" } }
    let bytes = group.members.size * targetRecordBytes
    const copies = 1 + settings.streamsStandbyReplicas(groupId)
    for (const count of taskCountsOf(draft.configuration)?.values() ?? []) bytes += count * copies * taskBytes
    if (bytes <= inlineTargetBytesMax)
      return { epoch: draft.groupEpoch, tasks: this.#compute(draft, now).get(member.memberId)! }
    this.#computeAlone(groupId)
    return last
  }

  /** Computes a large target in a decision of its own, whose records may need several batches. */
  #computeAlone(groupId: string): void {
    this.membership.context.timers.schedule(`streams assignment ${groupId}`, 0, (now) => {
      const group = this.membership.find(groupId)
      if (group?.topology === undefined || group.isEmpty) return nothingToWrite
      const { topology, metadata } = group
      const configuration = this.configure(topology)
      const draft: Draft = { group, topology, configuration, records: [], groupEpoch: metadata.epoch }
      this.updateEpoch(draft, undefined, now)
      if (draft.groupEpoch > group.assignmentEpoch) this.#compute(draft, now)
      // The epoch record of the target comes last. If a crash loses it, the target is computed again.
      return { records: draft.records, mayBeSplit: true }
    })
  }

  #compute(draft: Draft, now: Now): Map<string, Assignment> {
    const { group, topology, configuration, member, replacedId, records, groupEpoch } = draft
    const { groupId } = group
    const { context } = this.membership
    const members = new Map(group.members)
    if (replacedId !== undefined) members.delete(replacedId)
    if (member !== undefined) members.set(member.memberId, member)
    const storedId = (id: string): string => (id === member?.memberId ? (replacedId ?? id) : id)
    const taskCounts = taskCountsOf(configuration)
    const tasks = [...(taskCounts ?? [])].map(([subtopology, count]) => ({
      subtopology,
      count,
      isStateful: topology.subtopologies.get(subtopology)!.changelogTopics.length > 0,
    }))
    const assigned = assignTasks({
      members: [...members].map(([id, { metadata }]) => ({
        id,
        processId: metadata.processId,
        active: tasksInRole(targetOrNothing(group, storedId(id)), "activeTasks"),
        standby: tasksInRole(targetOrNothing(group, storedId(id)), "standbyTasks"),
      })),
      tasks,
      standbyReplicas: context.settings.streamsStandbyReplicas(groupId),
    })
    const targets = new Map([...assigned].map(([id, own]) => [id, targetOf(own)]))
    for (const [id, target] of targets) {
      const old = group.target(storedId(id))
      if (old === undefined || !sameAssignment(old, target)) records.push(record.targetMember(groupId, id, target))
    }
    // The first target with tasks does not wait for the interval after one without tasks.
    const assignmentTimestamp = taskCounts === undefined ? 0 : now.wallMs
    records.push(record.targetMetadata(groupId, { assignmentEpoch: groupEpoch, assignmentTimestamp }))
    context.note(groupId, { type: "assignment-computed", generation: groupEpoch, members: members.size }, now)
    return targets
  }
}
