/**
 * Connects the rules of classic, consumer and streams groups with the group shard.
 *
 * The consumer protocol uses the classic rules, because it converts classic groups and serves their members. The rules
 * of a protocol must be called only for groups of that protocol.
 */
import { Errors } from "../../../core/protocol/errors.js"
import { ClassicGroup } from "./classic/classic-group.js"
import { ClassicProtocol } from "./classic/classic-protocol.js"
import { joinResponse } from "./classic/responses.js"
import { ConsumerGroup } from "./consumer/consumer-group.js"
import { ConsumerProtocol } from "./consumer/consumer-protocol.js"
import { nothingToWrite } from "./contract.js"
import type { GroupRules } from "./group-shard.js"
import { StreamsGroup } from "./streams/streams-group.js"
import { StreamsProtocol } from "./streams/streams-protocol.js"

export const groupRules: GroupRules = (context, groups) => {
  const classic = new ClassicProtocol(context, groups)
  const consumer = new ConsumerProtocol(context, groups, classic)
  const streams = new StreamsProtocol(context, groups)
  return {
    classic: {
      ofGroup: classic,
      join(request, client, respond, now) {
        const group = groups.get(request.groupId)
        if (group?.kind !== "streams" && group?.kind !== "share") return classic.join(request, client, respond, now)
        if (group instanceof StreamsGroup && group.isEmpty)
          return classic.join(request, client, respond, now, streams.tombstones(group))
        const { memberId } = request
        respond(joinResponse(client.version, { errorCode: Errors.INCONSISTENT_GROUP_PROTOCOL, memberId }))
        return nothingToWrite
      },
      sync: (request, _client, respond, now) => classic.sync(request, respond, now),
      heartbeat: (request, _client, respond, now) => classic.heartbeat(request, respond, now),
      leave: (request, _client, respond, now) => classic.leave(request, respond, now),
      replay: (record) => classic.replay(record),
      newGroup: (groupId) => new ClassicGroup(groupId),
    },
    consumer: {
      ofGroup: consumer,
      classic: {
        join: (request, client, respond, now) => consumer.classicJoin(request, client, respond, now),
        sync: (request, _client, respond, now) => consumer.classicSync(request, respond, now),
        heartbeat: (request, _client, respond, now) => consumer.classicHeartbeat(request, respond, now),
        leave: (request, _client, respond, now) => consumer.classicLeave(request, respond, now),
      },
      heartbeat: (request, client, respond, now) => consumer.heartbeat(request, client, respond, now),
      describeConsumer: (group) => (group instanceof ConsumerGroup ? consumer.describeConsumer(group) : undefined),
      replay: (record, writtenMs) => consumer.replay(record, writtenMs),
      onTopicsChanged: (names, now) => consumer.onTopicsChanged(names, now),
    },
    streams: {
      ofGroup: streams,
      heartbeat: (request, client, respond, now) => streams.heartbeat(request, client, respond, now),
      describeStreams: (group) => (group instanceof StreamsGroup ? streams.describeStreams(group) : undefined),
      replay: (record, writtenMs) => streams.replay(record, writtenMs),
    },
  }
}
