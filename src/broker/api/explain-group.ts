/**
 * ExplainGroup: returns the state of a group, its lag and its latest events. An API of Ottla.
 *
 * Behaviour: the group's coordinator responds. It knows the events since it became the coordinator, and the lag of
 *            partitions that it also leads. Topics that the sender may not describe are omitted.
 */
import type { GroupExplanation } from "../../coordinator/group/group-shard.js"
import type { MetadataImage } from "../../metadata/image.js"
import { Errors } from "../../protocol/errors.js"
import type { ResponseInputOf } from "../../protocol/message.js"
import { explainGroup, notAwaited } from "../../protocol/messages/explain-group.js"
import { type Access, accessOf } from "../access/access.js"
import { lagOf } from "../group-lag.js"
import { isInternalTopic } from "../internal-topics.js"
import { handler, type Services } from "../services.js"
import { shareOffsets } from "./describe-share-group-offsets.js"

type Answer = ResponseInputOf<typeof explainGroup>

export const explainGroupHandler = handler(explainGroup, async (services, { groupId }, context) => {
  const explained = await services.groups.explainGroup(groupId)
  if (typeof explained === "number")
    return {
      errorCode: explained,
      groupType: "",
      groupState: "",
      protocol: "",
      generation: -1,
      members: [],
      events: [],
      topics: [],
    }
  const access = accessOf(services, context)
  const visible = access.isUnrestricted ? explained : visiblePart(explained, access, services.image())
  const { nowMs } = context
  return answer(
    visible,
    await (visible.kind === "share"
      ? shareTopicsOf(services, access, groupId, nowMs)
      : topicsOf(services, visible, nowMs)),
  )
})

/** The parts of a reason that come from a client: its own reason or its regular expression. They can name any topic. */
const textOfClient =
  / \(reason given: .*|(?<=^the member left the group): .*|(?<=^the topics that match the expression) .*(?= have changed$)/s

function visiblePart(explained: GroupExplanation, access: Access, image: MetadataImage): GroupExplanation {
  const sees = (topic: string) => access.allows("describe", "topic", topic)
  const seesAll = [...image.topics.keys()].every((topic) => isInternalTopic(topic) || sees(topic))
  return {
    ...explained,
    members: explained.members.map((member) => ({
      ...member,
      partitions: member.partitions.filter(({ topic }) => sees(topic)),
    })),
    events: explained.events
      .filter(({ topic }) => topic === undefined || sees(topic))
      .map((event) =>
        seesAll || event.reason === undefined ? event : { ...event, reason: event.reason.replace(textOfClient, "") },
      ),
    offsets: new Map([...explained.offsets].filter(([topic]) => sees(topic))),
  }
}

function answer(explained: GroupExplanation, topics: Answer["topics"]): Answer {
  return {
    errorCode: Errors.NONE,
    groupType: explained.kind,
    groupState: explained.state,
    protocol: explained.protocol,
    generation: explained.generation,
    members: explained.members.map(({ instanceId, lateByMs, partitions, ...member }) => ({
      ...member,
      groupInstanceId: instanceId ?? null,
      lateByMs: lateByMs === undefined ? notAwaited : Math.round(lateByMs),
      sinceLastHeartbeatMs: Math.round(member.sinceLastHeartbeatMs),
      topics: partitions.map(({ topic, partitions: indexes }) => ({ name: topic, partitions: indexes })),
    })),
    events: explained.events.map(({ instanceId, lateByMs, tookMs, ...event }) => ({
      ...event,
      groupInstanceId: instanceId ?? null,
      lateByMs: lateByMs === undefined ? -1 : Math.round(lateByMs),
      tookMs: tookMs === undefined ? -1 : Math.round(tookMs),
    })),
    topics,
  }
}

async function topicsOf(services: Services, { offsets }: GroupExplanation, nowMs: number): Promise<Answer["topics"]> {
  const topics: Answer["topics"][number][] = []
  for (const [name, partitions] of offsets) {
    const answers = []
    for (const [partitionIndex, { offset, commitTimestamp }] of [...partitions].sort(([a], [b]) => a - b)) {
      const lag = await lagOf(
        services.replicas.partition(name, partitionIndex),
        offset,
        nowMs,
        services.tiered?.tiering,
      )
      answers.push({
        partitionIndex,
        committedOffset: offset,
        commitTimestampMs: commitTimestamp,
        endOffset: lag.endOffset,
        lag: lag.records,
        lagMs: lag.ms,
      })
    }
    topics.push({ name, partitions: answers })
  }
  return topics
}

/** The start offset takes the place of the committed offset. */
async function shareTopicsOf(
  services: Services,
  access: Access,
  groupId: string,
  nowMs: number,
): Promise<Answer["topics"]> {
  const topics: Answer["topics"][number][] = []
  for (const { topicName: name, partitions } of (await shareOffsets(services, access, { groupId, topics: null }))
    .topics) {
    const answers = []
    for (const { partitionIndex, startOffset, lag = -1 } of partitions.filter((each) => each.startOffset >= 0)) {
      const partition = services.replicas.partition(name, partitionIndex)
      const { endOffset, ms } = await lagOf(partition, startOffset, nowMs, services.tiered?.tiering)
      answers.push({ partitionIndex, committedOffset: startOffset, commitTimestampMs: -1, endOffset, lag, lagMs: ms })
    }
    topics.push({ name, partitions: answers })
  }
  return topics
}
