/**
 * ExplainGroup: returns the state of a group, its lag and its latest events. An API of Ottla.
 *
 * Behaviour: the group's coordinator responds. It knows the events since it became the coordinator. It asks the
 *            leaders of the partitions for the lag. Topics that the sender may not describe are omitted.
 */
import { withoutClientTexts } from "../../coordinator/group/client-texts.js"
import type { GroupExplanation } from "../../coordinator/group/group-shard.js"
import type { MetadataImage } from "../../metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { explainGroup, notAwaited } from "../../../core/protocol/messages/explain-group.js"
import { type Access, accessOf } from "../access/access.js"
import { groupLags } from "../lag/group-lags.js"
import { isInternalTopic } from "../internal-topics.js"
import { handler, type Services } from "../services.js"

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
  const topics = await topicsOf(services, visible)
  return answer(
    visible,
    topics.filter(({ name }) => access.allows("describe", "topic", name)),
  )
})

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
        seesAll || event.reason === undefined ? event : { ...event, reason: withoutClientTexts(event.reason) },
      ),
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

async function topicsOf(services: Services, group: GroupExplanation): Promise<Answer["topics"]> {
  const [lag] = await groupLags(services, [group], Number.POSITIVE_INFINITY)
  const topics = new Map<string, Answer["topics"][number]["partitions"][number][]>()
  for (const { topic, partition, offset, end, records, ms } of lag!.partitions) {
    if (!topics.has(topic)) topics.set(topic, [])
    topics.get(topic)![partition] = {
      partitionIndex: partition,
      committedOffset: offset,
      commitTimestampMs: group.offsets.get(topic)?.get(partition)?.commitTimestamp ?? -1,
      endOffset: end,
      lag: records,
      lagMs: ms,
    }
  }
  return [...topics.keys()].sort().map((name) => ({ name, partitions: topics.get(name)! }))
}
