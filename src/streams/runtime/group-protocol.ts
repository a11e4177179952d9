/**
 * Declares what both group protocols share.
 *
 * The memberships of the client move partitions of topics. For them, a task is a partition of a topic whose name is the
 * id of its sub-topology, with a prefix for a standby task.
 */
import type { MembershipOptions } from "../../client/consumer/group/membership.js"
import type { TopicPartition } from "../../client/consumer/record-reader.js"
import type { ClientError } from "../../client/errors.js"
import type { Env } from "../../core/env/env.js"
import type { Endpoint, Settings } from "./options.js"
import type { Topics } from "./topics.js"

export interface TaskId {
  readonly subtopology: string
  readonly partition: number
}

export interface AssignedTask extends TaskId {
  readonly role: "active" | "standby"
}

/** The tasks of a member that has the option `applicationServer`. */
export interface TaskOwner {
  readonly endpoint: Endpoint
  readonly active: readonly TaskId[]
  readonly standby: readonly TaskId[]
}

export interface ProtocolParts {
  readonly env: Env
  readonly settings: Settings
  readonly topics: Topics
  readonly options: MembershipOptions
  readonly processId: string
  /** The same after a restart with the same state folder. */
  readonly memberName: string
  /** The group has assigned this number of tasks of both roles. */
  assigned(count: number): void
  owners(owners: readonly TaskOwner[]): void
  /** The application cannot run. */
  failed(error: ClientError): void
}

export const taskName = ({ subtopology, partition }: TaskId): string => `${subtopology}_${partition}`

const standbyPrefix = "standby "

export const topicOfRole = (role: AssignedTask["role"], subtopology: string): string =>
  role === "standby" ? standbyPrefix + subtopology : subtopology

export const roleOfTopic = (topic: string): Omit<AssignedTask, "partition"> =>
  topic.startsWith(standbyPrefix)
    ? { role: "standby", subtopology: topic.slice(standbyPrefix.length) }
    : { role: "active", subtopology: topic }

export const taskOfPartition = ({ topic, partition }: TopicPartition): AssignedTask => ({
  ...roleOfTopic(topic),
  partition,
})
