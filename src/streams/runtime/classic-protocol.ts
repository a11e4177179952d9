/**
 * A member of a classic group whose leader creates the internal topics and assigns the tasks.
 *
 * Subscriptions and assignments are JSON. The name of the protocol depends on the topology, so the coordinator refuses
 * a member whose task ids have another meaning. Invariant: a task is assigned only when no other member has it.
 */
import type { Assignment } from "../../core/assignment/assignor.js"
import { assignTasks, type Tasks } from "../../core/assignment/streams-sticky.js"
import { inputTopicsOf } from "../../core/assignment/streams-topology.js"
import { crc32c } from "../../core/base/crc32c.js"
import { ClassicMembership } from "../../client/consumer/group/classic-membership.js"
import { assignmentOf, partitionsOf } from "../../client/consumer/group/classic-payloads.js"
import type { GroupAssignor, JoinedMember, MemberAssignment } from "../../client/consumer/group/group-assignor.js"
import { ClientError } from "../../client/errors.js"
import { StreamsError } from "../errors.js"
import {
  type AssignedTask,
  type ProtocolParts,
  type TaskId,
  taskName,
  taskOfPartition,
  type TaskOwner,
  topicOfRole,
} from "./group-protocol.js"
import type { Endpoint } from "./options.js"

export const classicProtocolType = "ottla-streams"

export interface Subscription {
  readonly processId: string
  readonly endpoint: Endpoint | undefined
  readonly generationId: number
  readonly tasks: readonly AssignedTask[]
}

export interface Assigned {
  readonly tasks: readonly AssignedTask[]
  readonly owners: readonly TaskOwner[]
  /** Why no member gets tasks. "retry": the leader could not reach the brokers, and starts another rebalance. */
  readonly problem?: { readonly code: string; readonly message: string }
}

/**
 * A late JoinGroup request of this process, or of the one before it, replaces the member. If that happens more often in
 * this time, another process has the same name.
 */
const fencingsMax = 2
const fencingMemoryMs = 600_000

const encoded = (value: Subscription | Assigned): Buffer => Buffer.from(JSON.stringify(value))

export function decoded<T extends Subscription | Assigned>(bytes: Buffer): T | undefined {
  try {
    const value = JSON.parse(bytes.toString()) as T | null
    return Array.isArray(value?.tasks) ? value : undefined
  } catch {
    return undefined
  }
}

/** `rejoin` is called if the leader could not compute an assignment and may succeed later. */
export function classicMembership(parts: ProtocolParts, rejoin: () => void): ClassicMembership {
  const { topics, processId, settings, options, memberName } = parts
  const shape = topics.subtopologies.map((each) => [
    each.id,
    inputTopicsOf(each).sort(),
    each.changelogTopics.map(({ name }) => name).sort(),
  ])
  const assignor: GroupAssignor = {
    name: `sticky-1-${crc32c(Buffer.from(JSON.stringify(shape))).toString(16)}`,
    isCooperative: true,
    endsByItself: true,
    subscription: ({ owned, generationId }) =>
      encoded({
        processId,
        endpoint: settings.endpoint,
        generationId,
        tasks: partitionsOf(owned).map(taskOfPartition),
      }),
    assign: ({ members }) => assign(parts, members),
  }
  const readAssignment = (bytes: Buffer): Assignment | undefined => {
    const assigned = bytes.length === 0 ? { tasks: [], owners: [] } : decoded<Assigned>(bytes)
    if (assigned === undefined) return undefined
    const { tasks, owners, problem } = assigned as Assigned
    if (problem?.code === "retry") rejoin()
    else if (problem !== undefined) parts.failed(new StreamsError(problem.code, problem.message))
    else parts.assigned(tasks.length)
    parts.owners(owners)
    return assignmentOf(
      tasks.map(({ role, subtopology, partition }) => ({ topic: topicOfRole(role, subtopology), partition })),
    )
  }
  let fencedMs: number[] = []
  const rejoinsIfFenced = (): boolean => {
    const nowMs = parts.env.clock.monotonicMs()
    fencedMs = [...fencedMs.filter((atMs) => nowMs - atMs < fencingMemoryMs), nowMs]
    return fencedMs.length <= fencingsMax
  }
  return new ClassicMembership({
    ...options,
    instanceId: memberName,
    assignors: [assignor],
    otherProtocol: { type: classicProtocolType, readAssignment, rejoinsIfFenced },
  })
}

const tasksOf = (tasks: readonly AssignedTask[], wanted: AssignedTask["role"]): Tasks =>
  assignmentOf(
    tasks.flatMap(({ role, subtopology: topic, partition }) => (role === wanted ? { topic, partition } : [])),
  )

const listOf = (tasks: Tasks): TaskId[] =>
  partitionsOf(tasks).map(({ topic, partition }) => ({ subtopology: topic, partition }))

async function assign(parts: ProtocolParts, joined: readonly JoinedMember[]): Promise<MemberAssignment[]> {
  const members = joined.flatMap(({ memberId, metadata }) => {
    const subscription = decoded<Subscription>(metadata)
    return subscription === undefined ? [] : { ...subscription, id: memberId }
  })
  let taskCounts: ReadonlyMap<string, number>
  try {
    taskCounts = await parts.topics.create(parts.options.sessionTimeoutMs / 2)
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
    const problem = { code: error.retriable ? "retry" : error.code, message: error.message }
    return members.map(({ id, tasks }) => ({ memberId: id, assignment: encoded({ tasks, owners: [], problem }) }))
  }
  const holders = new Map<string, string>()
  for (const { id, tasks } of members.sort((a, b) => a.generationId - b.generationId))
    for (const task of tasks) if (task.role === "active") holders.set(taskName(task), id)
  const stateful = new Set(
    parts.topics.subtopologies.flatMap((each) => (each.changelogTopics.length > 0 ? each.id : [])),
  )
  const targets = assignTasks({
    members: members.map(({ id, processId, tasks }) => {
      const held = tasks.filter((task) => holders.get(taskName(task)) === id)
      return { id, processId, active: tasksOf(held, "active"), standby: tasksOf(tasks, "standby") }
    }),
    tasks: [...taskCounts].map(([subtopology, count]) => ({
      subtopology,
      count,
      isStateful: stateful.has(subtopology),
    })),
    standbyReplicas: parts.settings.standbyReplicas ?? 0,
  })
  const shares = members.map(({ id, endpoint }) => {
    const target = targets.get(id)!
    const isFree = (task: TaskId) => (holders.get(taskName(task)) ?? id) === id
    // The stores of a task that another member must give up first are restored in the meantime.
    const awaited = listOf(target.active).filter((task) => !isFree(task) && stateful.has(task.subtopology))
    return {
      id,
      endpoint,
      active: listOf(target.active).filter(isFree),
      standby: [...listOf(target.standby), ...awaited],
    }
  })
  const owners = shares.flatMap(({ endpoint, active, standby }) => (endpoint ? { endpoint, active, standby } : []))
  return shares.map(({ id, active, standby }) => {
    const tasks = [
      ...active.map((task) => ({ ...task, role: "active" as const })),
      ...standby.map((task) => ({ ...task, role: "standby" as const })),
    ]
    return { memberId: id, assignment: encoded({ tasks, owners }) }
  })
}
