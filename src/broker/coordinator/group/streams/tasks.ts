/**
 * Converts the tasks of a member between the three lists of messages and one map.
 *
 * The map has the form of the partitions of a consumer, with the role and the subtopology in place of the topic id. So
 * the rules of `../consumer/` move tasks too. Ottla never assigns warm-up tasks, but keeps those that are in the log.
 */
import type { Assignment } from "../../../../core/assignment/assignor.js"
import type { MemberTasks, Tasks } from "../../../../core/assignment/streams-sticky.js"
import { type OwnedPartitions, topicPartitionsOf } from "../consumer/owned-partitions.js"

export const roles = ["activeTasks", "standbyTasks", "warmupTasks"] as const
export type Role = (typeof roles)[number]

export interface TaskIds {
  readonly subtopologyId: string
  readonly partitions: readonly number[]
}

export type TaskLists<Ids = TaskIds> = { readonly [R in Role]: readonly Ids[] }

export const taskKey = (role: Role, subtopologyId: string): string => `${roles.indexOf(role)}${subtopologyId}`
export const roleOf = (key: string): Role => roles[Number(key[0])]!
export const subtopologyOf = (key: string): string => key.slice(1)

/** Returns one list, with the keys as `topicId`. */
export const keyed = <Ids extends TaskIds>(lists: TaskLists<Ids>): (Ids & { topicId: string })[] =>
  roles.flatMap((role) => lists[role].map((ids) => ({ ...ids, topicId: taskKey(role, ids.subtopologyId) })))

export function taskListsOf(tasks: OwnedPartitions | Assignment): {
  [R in Role]: { subtopologyId: string; partitions: number[] }[]
} {
  const lists: ReturnType<typeof taskListsOf> = { activeTasks: [], standbyTasks: [], warmupTasks: [] }
  for (const { topicId: key, partitions } of topicPartitionsOf(tasks))
    lists[roleOf(key)].push({ subtopologyId: subtopologyOf(key), partitions })
  return lists
}

export const tasksInRole = (target: Assignment, role: Role): Tasks =>
  new Map([...target].filter(([key]) => roleOf(key) === role).map(([key, held]) => [subtopologyOf(key), held]))

export const targetOf = ({ active, standby }: MemberTasks): Assignment =>
  new Map([
    ...[...active].map(([id, partitions]) => [taskKey("activeTasks", id), partitions] as const),
    ...[...standby].map(([id, partitions]) => [taskKey("standbyTasks", id), partitions] as const),
  ])
