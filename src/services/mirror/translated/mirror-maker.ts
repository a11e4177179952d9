/**
 * The names and record formats of MirrorMaker 2.
 *
 * Source: Kafka's DefaultReplicationPolicy, IdentityReplicationPolicy, OffsetSync, Checkpoint and Heartbeat.
 */
import type { TopicPartition } from "../../../client/cluster/routing.js"
import { Reader } from "../../../core/base/reader.js"
import { Writer } from "../../../core/base/writer.js"

export interface Naming {
  readonly policy: "identity" | "prefix"
  readonly separator: string
  readonly sourceAlias: string
  readonly targetAlias: string
}

export const heartbeatsTopic = "heartbeats"

export const isHeartbeats = ({ separator }: Naming, topic: string): boolean =>
  topic === heartbeatsTopic || topic.endsWith(`${separator}${heartbeatsTopic}`)

const hasPrefix = (naming: Naming, topic: string): boolean => naming.policy === "prefix" || isHeartbeats(naming, topic)

export const destinationName = (naming: Naming, topic: string): string =>
  hasPrefix(naming, topic) ? `${naming.sourceAlias}${naming.separator}${topic}` : topic

/** Whether the name shows that the records have been in the destination, or heartbeats have passed this mirror. */
export function isCycle(naming: Naming, topic: string): boolean {
  const chain = hasPrefix(naming, topic) ? topic.split(naming.separator).slice(0, -1) : []
  return chain.includes(naming.targetAlias) || (isHeartbeats(naming, topic) && chain.includes(naming.sourceAlias))
}

/** `alias`: that of the cluster that does not have the topic. */
export const offsetSyncsTopic = ({ separator }: Naming, alias: string): string =>
  ["mm2-offset-syncs", alias, "internal"].join(separator)

export const checkpointsTopic = ({ separator, sourceAlias }: Naming): string =>
  [sourceAlias, "checkpoints", "internal"].join(separator)

type Field = string | { readonly int16: number } | { readonly int32: number } | { readonly int64: number }

function encode(...fields: readonly Field[]): Buffer {
  const writer = new Writer()
  for (const field of fields) {
    if (typeof field === "string") {
      writer.int16(Buffer.byteLength(field))
      writer.utf8(field)
    } else if ("int16" in field) writer.int16(field.int16)
    else if ("int32" in field) writer.int32(field.int32)
    else writer.int64(field.int64)
  }
  return writer.finishBuffer()
}

interface Encoded {
  readonly key: Buffer
  readonly value: Buffer
}

/** The offsets of one record. The topic has its name in the source. */
export interface OffsetSync extends TopicPartition {
  readonly upstream: number
  readonly downstream: number
}

const version = { int16: 0 }

export const offsetSyncRecord = ({ topic, partition, upstream, downstream }: OffsetSync): Encoded => ({
  key: encode(topic, { int32: partition }),
  value: encode({ int64: upstream }, { int64: downstream }),
})

/** Errors: MalformedError. */
export function offsetSyncOf({ key, value }: Encoded): OffsetSync {
  const [names, offsets] = [new Reader(key), new Reader(value)]
  const topic = names.utf8(names.int16())
  return { topic, partition: names.int32(), upstream: offsets.int64(), downstream: offsets.int64() }
}

/** The topic has its name in the destination. */
export const checkpointRecord = (groupId: string, at: OffsetSync, metadata: string): Encoded => ({
  key: encode(groupId, at.topic, { int32: at.partition }),
  value: encode(version, { int64: at.upstream }, { int64: at.downstream }, metadata),
})

export const heartbeatRecord = ({ sourceAlias, targetAlias }: Naming, timeMs: number): Encoded => ({
  key: encode(sourceAlias, targetAlias),
  value: encode(version, { int64: timeMs }),
})
