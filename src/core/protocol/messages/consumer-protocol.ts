/**
 * Subscriptions and assignments of consumers in a classic group. The consumers exchange them through the coordinator.
 *
 * An int16 version precedes the fields. Versions only add fields at the end. So a newer version is read as the newest
 * known one, and the remaining bytes are ignored.
 */
import { array, bytes, int32, string } from "../field.js"
import { message } from "../message.js"

const topicPartitions = {
  topic: string({ mapKey: true }),
  partitions: array(int32()),
} as const

/**
 * Subscription of a member, in JoinGroup. Versions: 1 owned partitions (KIP-429), 2 their generation (KIP-792), 3 rack
 * (KIP-881).
 */
export const consumerProtocolSubscription = message({
  name: "ConsumerProtocolSubscription",
  versions: "0-3",
  flexible: "none",
  fields: {
    topics: array(string()),
    userData: bytes({ nullableVersions: "0+", default: null }),
    ownedPartitions: array(topicPartitions, { versions: "1+", ignorable: true }),
    generationId: int32({ versions: "2+", default: -1, ignorable: true }),
    rackId: string({ versions: "3+", nullableVersions: "3+", default: null, ignorable: true }),
  },
})

/** Assignment of a member, in SyncGroup. */
export const consumerProtocolAssignment = message({
  name: "ConsumerProtocolAssignment",
  versions: "0-3",
  flexible: "none",
  fields: {
    assignedPartitions: array(topicPartitions),
    userData: bytes({ nullableVersions: "0+", default: null }),
  },
})
