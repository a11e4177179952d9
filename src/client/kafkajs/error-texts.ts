/** The types and messages of errors that programs for kafkajs compare, where the client has others. */
import { refusedMechanismOf } from "../../core/net/denial-texts.js"
import type { Errors } from "../../core/protocol/errors.js"

type ByError = Readonly<Record<string, string | undefined>>
type ByKnownError = Partial<Record<keyof typeof Errors, string>>

/** Kafka has renamed these errors, and kafkajs has their first names. */
export const formerTypes: ByError = {
  UNKNOWN_SERVER_ERROR: "UNKNOWN",
  NOT_LEADER_OR_FOLLOWER: "NOT_LEADER_FOR_PARTITION",
  COORDINATOR_LOAD_IN_PROGRESS: "GROUP_LOAD_IN_PROGRESS",
  COORDINATOR_NOT_AVAILABLE: "GROUP_COORDINATOR_NOT_AVAILABLE",
  NOT_COORDINATOR: "NOT_COORDINATOR_FOR_GROUP",
} satisfies ByKnownError

/** Messages of the refusals that programs commonly handle. Other errors keep the client's message, which says more. */
export const fixedMessages: ByError = {
  OFFSET_OUT_OF_RANGE: "The requested offset is not within the range of offsets maintained by the server",
  UNKNOWN_TOPIC_OR_PARTITION: "This server does not host this topic-partition",
  MESSAGE_TOO_LARGE: "The request included a message larger than the max message size the server will accept",
  INVALID_TOPIC_EXCEPTION: "The request attempted to perform an operation on an invalid topic",
  ILLEGAL_GENERATION: "Specified group generation id is not valid",
  UNKNOWN_MEMBER_ID: "The coordinator is not aware of this member",
  REBALANCE_IN_PROGRESS: "The group is rebalancing, so a rejoin is needed",
  TOPIC_AUTHORIZATION_FAILED: "Not authorized to access topics: [Topic authorization failed]",
  GROUP_AUTHORIZATION_FAILED: "Not authorized to access group: Group authorization failed",
  INVALID_PARTITIONS: "Number of partitions is invalid",
  INVALID_REPLICATION_FACTOR: "Replication-factor is invalid",
  INVALID_REPLICA_ASSIGNMENT: "Replica assignment is invalid",
  NON_EMPTY_GROUP: "The group is not empty",
  GROUP_ID_NOT_FOUND: "The group id was not found",
} satisfies ByKnownError

/** Puts the words of kafkajs, such as "SASL SCRAM SHA256 authentication failed", before the refusal of a login. */
export function loginMessage(message: string): string {
  const mechanism = refusedMechanismOf(message)
  if (mechanism === undefined) return message
  return `SASL ${mechanism.replace("SCRAM-SHA-", "SCRAM SHA")} authentication failed: ${message}`
}
