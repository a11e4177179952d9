/**
 * Checks the end of a run, after the faults: groups settle and process all records, and all committed offsets are
 * returned.
 *
 * Members continue, but do not leave, crash or stall.
 */
import { type ErrorCode, Errors } from "../../../src/core/protocol/errors.js"
import type { RequestInputOf } from "../../../src/core/protocol/message.js"
import { consumerGroupDescribe } from "../../../src/core/protocol/messages/consumer-group-describe.js"
import { describeGroups } from "../../../src/core/protocol/messages/describe-groups.js"
import { findCoordinator } from "../../../src/core/protocol/messages/find-coordinator.js"
import { listOffsets } from "../../../src/core/protocol/messages/list-offsets.js"
import { type Standing, whyNotSettled } from "../../checkers/group-settles.js"
import { answered, type WireConnection } from "../../harness/wire-connection.js"
import { ViolationError } from "../../history.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { requestTimeoutMs } from "../processes/process-model.js"
import { coordinatorErrors } from "./connections.js"
import type { GroupsModel, GroupTopic } from "./model.js"
import { fetchOffsets } from "./offsets.js"
import type { GroupOptions } from "./options.js"
import type { MemberSlot } from "./slot.js"

/**
 * Additional time for new connections, finding the coordinator and reading topics, which no group time-out includes.
 */
const slackMs = 60_000
const catchesUpWithinMs = 60_000
const lookAgainMs = 500

interface PartitionOf {
  readonly topic: GroupTopic
  readonly index: number
}

export class Ending {
  constructor(
    readonly model: GroupsModel,
    readonly slots: readonly MemberSlot[],
    readonly random: SeededRandom,
  ) {}

  /**
   * G4. One session may have to expire, one rebalance may wait for its member, and another may follow from this change.
   */
  boundMs({ sessionTimeoutMs, rebalanceTimeoutMs }: GroupOptions): number {
    return 2 * sessionTimeoutMs + 4 * rebalanceTimeoutMs + this.model.options.metadataAgeMs + slackMs
  }

  async settled(client: WireConnection): Promise<void> {
    const { model } = this
    const startMs = model.nowMs
    const waiting = new Set(model.options.groups)
    while (waiting.size > 0) {
      for (const group of [...waiting]) {
        const why = whyNotSettled(await this.#standing(client, group))
        model.history.verify()
        if (why === undefined) waiting.delete(group)
        else if (model.nowMs - startMs > this.boundMs(group))
          throw new ViolationError(
            `liveness: ${group.name} has not become stable within ${this.boundMs(group)} ms without faults: ${why}`,
          )
      }
      await model.world.sleep(lookAgainMs)
    }
  }

  #membersOf(group: GroupOptions) {
    return this.slots.filter((slot) => slot.group === group && !slot.isRetired)
  }

  async #standing(client: WireConnection, group: GroupOptions): Promise<Standing> {
    const { state, members } = await this.#describe(client, group)
    const live = this.#membersOf(group)
    const topics = new Set(live.flatMap(({ topics }) => topics))
    return {
      state,
      membersDescribed: members,
      members: live.map(({ index, member }) => ({
        name: member?.name ?? `slot ${index} of ${group.name}`,
        isSettled: member?.isSettled === true,
        generation: member?.generation ?? -1,
        partitions: [...(member?.owned.keys() ?? [])],
      })),
      isOneGeneration: this.model.isClassicOnly(group),
      partitions: this.#partitions(topics).map(({ topic, index }) => topic.partitionName(index)),
    }
  }

  #partitions(names?: ReadonlySet<string>): PartitionOf[] {
    return this.model.liveTopics
      .filter(({ name }) => names === undefined || names.has(name))
      .flatMap((topic) => Array.from({ length: topic.partitions }, (_, index) => ({ topic, index })))
  }

  async #describe(client: WireConnection, group: GroupOptions): Promise<{ state: string; members: number }> {
    const consumer = answered(
      await client.send(
        consumerGroupDescribe,
        consumerGroupDescribe.maxVersion,
        { groupIds: [group.name], includeAuthorizedOperations: false },
        requestTimeoutMs,
      ),
      `ConsumerGroupDescribe of ${group.name}`,
    ).groups[0]!
    if (consumer.errorCode === Errors.NONE) return { state: consumer.groupState, members: consumer.members.length }
    const classic = answered(
      await client.send(
        describeGroups,
        5,
        { groups: [group.name], includeAuthorizedOperations: false },
        requestTimeoutMs,
      ),
      `DescribeGroups of ${group.name}`,
    ).groups[0]!
    const { errorCode, groupState, members } = classic
    if (errorCode !== Errors.NONE && !coordinatorErrors.has(errorCode))
      this.model.violated(
        `only errors of the protocol are returned: DescribeGroups of ${group.name} returned error ${errorCode}`,
      )
    return { state: errorCode === Errors.NONE ? groupState : `error ${errorCode}`, members: members.length }
  }

  /** Waits until every group with members has processed and committed all records. */
  async caughtUp(client: WireConnection): Promise<void> {
    const { model } = this
    const startMs = model.nowMs
    for (const group of model.options.groups) {
      const topics = new Set(this.#membersOf(group).flatMap(({ topics }) => topics))
      for (const { topic, index } of this.#partitions(topics)) {
        const to = await this.#endOffset(client, topic, index)
        const partition = { topic, index }
        for (;;) {
          const found = await fetchOffsets(model, client, group.name, [partition], this.random)
          model.history.verify()
          if (found === undefined)
            throw new ViolationError(
              `liveness: OffsetFetch of ${group.name} has no response, although there are no faults`,
            )
          const committed = found.offsets.get(partition) ?? -1
          if (Math.max(0, committed) >= to) break
          if (model.nowMs - startMs > catchesUpWithinMs)
            throw new ViolationError(
              `liveness: ${group.name} has committed only offset ${committed} of ${topic.partitionName(index)} after ${catchesUpWithinMs} ms; the log ends at ${to}`,
            )
          await model.world.sleep(lookAgainMs)
        }
        model.history.observe({ kind: "caught up", group: group.name, partition: topic.partitionName(index), to })
      }
    }
  }

  async #endOffset(client: WireConnection, topic: GroupTopic, index: number): Promise<number> {
    const request = {
      replicaId: -1,
      isolationLevel: 0,
      topics: [{ name: topic.name, partitions: [{ partitionIndex: index, timestamp: -1 }] }],
      timeoutMs: 1000,
    } as RequestInputOf<typeof listOffsets>
    const name = topic.partitionName(index)
    const answer = answered(
      await client.send(listOffsets, listOffsets.maxVersion, request, requestTimeoutMs),
      `ListOffsets of ${name}`,
    )
    const result = answer.topics[0]!.partitions[0]!
    if (result.errorCode !== Errors.NONE)
      throw new ViolationError(
        `liveness: ListOffsets of ${name} returned error ${result.errorCode}, although there are no faults`,
      )
    return result.offset
  }

  /** Checks that the committed offsets of all groups are returned. */
  async audit(client: WireConnection): Promise<void> {
    const { model } = this
    const names = [...model.options.groups.map(({ name }) => name), "standalone"]
    answered(
      await client.send(findCoordinator, 6, { key: "", coordinatorKeys: names }, requestTimeoutMs),
      "FindCoordinator",
    )
    for (const group of names) {
      const startMs = model.nowMs
      for (;;) {
        const found = await fetchOffsets(model, client, group, this.#partitions(), this.random)
        if (found === undefined)
          throw new ViolationError(`liveness: OffsetFetch of ${group} has no response, although there are no faults`)
        if (found.errorCode === Errors.NONE) break
        this.#mustBeLoading(group, found.errorCode, startMs)
        await model.world.sleep(lookAgainMs)
      }
    }
    model.history.verify()
  }

  #mustBeLoading(group: string, errorCode: ErrorCode, startMs: number): void {
    if (!coordinatorErrors.has(errorCode) || this.model.nowMs - startMs > slackMs)
      throw new ViolationError(
        `liveness: OffsetFetch of ${group} still returns error ${errorCode}, although there are no faults`,
      )
  }
}
