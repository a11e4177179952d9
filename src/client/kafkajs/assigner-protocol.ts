/**
 * Encodes and decodes the subscriptions and assignments of classic group members, like kafkajs's `AssignerProtocol`.
 *
 * Only the fields of the first version are supported: topics, partitions and user data.
 */
import { Reader } from "../../core/base/reader.js"
import { Writer } from "../../core/base/writer.js"
import type { FileRegion } from "../../core/env/env.js"
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from "../../core/protocol/messages/consumer-protocol.js"

export interface MemberMetadata {
  version: number
  topics: string[]
  userData: Buffer
}

export interface MemberAssignment {
  version: number
  assignment: Record<string, number[]>
  userData: Buffer
}

export interface ISerializer<T> {
  encode(value: T): Buffer
  decode(bytes: Buffer): T | null
}

/** Later versions only add fields at the end, so all versions can be read as the first one. */
const firstVersion = 0

const nothing = Buffer.alloc(0)

function written(version: number, write: (writer: Writer<FileRegion>) => void): Buffer {
  const writer = new Writer<FileRegion>(128)
  writer.int16(version)
  write(writer)
  return writer.finishBuffer()
}

const MemberMetadata = {
  encode: ({ version, topics, userData = nothing }: Omit<MemberMetadata, "userData"> & { userData?: Buffer }): Buffer =>
    written(version, (writer) =>
      consumerProtocolSubscription.encode(writer, { topics, userData, ownedPartitions: [] }, firstVersion),
    ),

  /** Returns null for an empty buffer, which a member of a rebalancing group has. Errors: MalformedError. */
  decode(bytes: Buffer): MemberMetadata | null {
    if (bytes.length === 0) return null
    const reader = new Reader(bytes)
    const version = reader.int16()
    const { topics, userData } = consumerProtocolSubscription.read(reader, firstVersion)
    return { version, topics: [...topics], userData: Buffer.from(userData ?? nothing) }
  },
}

const MemberAssignment = {
  encode: ({
    version,
    assignment,
    userData = nothing,
  }: Omit<MemberAssignment, "userData"> & { userData?: Buffer }): Buffer => {
    const assignedPartitions = Object.entries(assignment).map(([topic, partitions]) => ({ topic, partitions }))
    return written(version, (writer) =>
      consumerProtocolAssignment.encode(writer, { assignedPartitions, userData }, firstVersion),
    )
  },

  /** Returns null for an empty buffer, which a member of a rebalancing group has. Errors: MalformedError. */
  decode(bytes: Buffer): MemberAssignment | null {
    if (bytes.length === 0) return null
    const reader = new Reader(bytes)
    const version = reader.int16()
    const { assignedPartitions, userData } = consumerProtocolAssignment.read(reader, firstVersion)
    const assignment = Object.fromEntries(assignedPartitions.map(({ topic, partitions }) => [topic, [...partitions]]))
    return { version, assignment, userData: Buffer.from(userData ?? nothing) }
  },
}

export const AssignerProtocol = { MemberMetadata, MemberAssignment }
