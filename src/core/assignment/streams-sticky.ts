/**
 * Assigns the active and standby tasks of a stream application to its members (KIP-1071).
 *
 * Every task has one active member, and the numbers of active tasks differ by at most one. As few active tasks as
 * possible move. A task that must move goes to a member that has its state, if that member has room. No process gets
 * two copies of a task. The result does not depend on the order of the input.
 */
import { compareText } from "./assignor.js"
import { LeastLoaded } from "./least-loaded.js"

/** Partitions by subtopology id in ascending order. There are no empty lists. */
export type Tasks = ReadonlyMap<string, readonly number[]>

export interface TaskMember {
  readonly id: string
  /** Members of a process share their stored state. */
  readonly processId: string
  /** The previous tasks: partitions by subtopology id. Tasks that do not exist are ignored. */
  readonly active: ReadonlyMap<string, Iterable<number>>
  readonly standby: ReadonlyMap<string, Iterable<number>>
}

export interface TaskAssignorInput {
  readonly members: readonly TaskMember[]
  readonly tasks: readonly { readonly subtopology: string; readonly count: number; readonly isStateful: boolean }[]
  /** For each stateful task. There are fewer if processes are missing. */
  readonly standbyReplicas: number
}

export interface MemberTasks {
  readonly active: Tasks
  readonly standby: Tasks
}

interface Process {
  readonly members: Member[]
  load: number
}

interface Member {
  readonly given: TaskMember
  readonly process: Process
  /** The position in its process. */
  readonly rank: number
  load: number
}

interface Task {
  readonly subtopology: string
  readonly partition: number
  readonly isStateful: boolean
  /** The members that had the task, the active one first. */
  readonly previous: Member[]
  active: Member | undefined
  readonly standbys: Member[]
}

/** Returns the tasks of every member, by member id. */
export function assignTasks(input: TaskAssignorInput): Map<string, MemberTasks> {
  const processes = new Map<string, Process>()
  const members = [...input.members]
    .sort((a, b) => compareText(a.id, b.id))
    .map((given) => {
      const process = processes.get(given.processId) ?? { members: [], load: 0 }
      processes.set(given.processId, process)
      const member: Member = { given, process, rank: process.members.length, load: 0 }
      process.members.push(member)
      return member
    })
    // Processes take turns, so that a few tasks do not all run in one of them.
    .sort((a, b) => a.rank - b.rank)
  if (members.length === 0) return new Map()

  const tasks = tasksOf(input, members)
  assignActive(tasks, members)
  assignStandbys(tasks, members, [...processes.values()], Math.min(input.standbyReplicas, processes.size - 1))

  const empty = () => new Map<string, number[]>()
  const result = new Map(members.map(({ given }) => [given.id, { active: empty(), standby: empty() }]))
  const add = (to: Map<string, number[]>, { subtopology, partition }: Task): void => {
    if (!to.has(subtopology)) to.set(subtopology, [])
    to.get(subtopology)!.push(partition)
  }
  for (const task of tasks) {
    add(result.get(task.active!.given.id)!.active, task)
    for (const { given } of task.standbys) add(result.get(given.id)!.standby, task)
  }
  return result
}

/** Returns all tasks by subtopology and partition. Each is still with its previous active member. */
function tasksOf(input: TaskAssignorInput, members: readonly Member[]): Task[] {
  const bySubtopology = new Map<string, Task[]>()
  const sorted = [...input.tasks].sort((a, b) => compareText(a.subtopology, b.subtopology))
  for (const { subtopology, count, isStateful } of sorted) {
    const create = (_: unknown, partition: number): Task => ({
      subtopology,
      partition,
      isStateful,
      previous: [],
      active: undefined,
      standbys: [],
    })
    bySubtopology.set(subtopology, Array.from({ length: count }, create))
  }
  for (const role of ["active", "standby"] as const) {
    for (const member of members) {
      for (const [subtopology, partitions] of member.given[role]) {
        for (const partition of partitions) {
          const task = bySubtopology.get(subtopology)?.[partition]
          if (task === undefined) continue
          task.previous.push(member)
          if (role === "active" && task.active === undefined) activate(task, member)
        }
      }
    }
  }
  return [...bySubtopology.values()].flat()
}

function addLoad(member: Member, tasks: number): void {
  member.load += tasks
  member.process.load += tasks
}

function activate(task: Task, member: Member | undefined): void {
  if (task.active !== undefined) addLoad(task.active, -1)
  task.active = member
  if (member !== undefined) addLoad(member, 1)
}

const lightest = (members: readonly Member[]): Member | undefined =>
  members.reduce<Member | undefined>((best, each) => (best && best.load <= each.load ? best : each), undefined)

function assignActive(tasks: readonly Task[], members: readonly Member[]): void {
  const share = Math.floor(tasks.length / members.length)
  const largerShares = tasks.length % members.length
  // The members with one task more than the share.
  const larger = new Set(members.filter(({ load }) => load > share).slice(0, largerShares))
  const hasRoom = ({ load }: Member): boolean => load < share || (load === share && larger.size < largerShares)
  const mustMove = ({ active }: Task): boolean =>
    active === undefined || active.load > share + (larger.has(active) ? 1 : 0)
  // In this order a member gives up some tasks of each subtopology.
  const lastPartitionsFirst = [...tasks].sort((a, b) => b.partition - a.partition)

  const withState = (task: Task): readonly Member[] => task.previous
  const nearState = (task: Task): readonly Member[] =>
    task.isStateful ? task.previous.flatMap(({ process }) => process.members) : []
  for (const candidatesOf of [withState, nearState]) {
    for (const task of lastPartitionsFirst) {
      const member = mustMove(task) ? lightest(candidatesOf(task).filter(hasRoom)) : undefined
      if (member === undefined) continue
      activate(task, member)
      if (member.load > share) larger.add(member)
    }
  }
  for (const task of lastPartitionsFirst) if (mustMove(task)) activate(task, undefined)
  const byLoad = new LeastLoaded(members, ({ load }) => load)
  for (const task of tasks) if (task.active === undefined) activate(task, byLoad.find())
}

function assignStandbys(
  tasks: readonly Task[],
  members: readonly Member[],
  processes: readonly Process[],
  replicas: number,
): void {
  const stateful = tasks.filter(({ isStateful }) => isStateful)
  const share = Math.ceil((tasks.length + stateful.length * replicas) / members.length)
  const lacks = (task: Task, process: Process): boolean =>
    task.active!.process !== process && task.standbys.every((member) => member.process !== process)
  const add = (task: Task, member: Member): void => {
    task.standbys.push(member)
    addLoad(member, 1)
  }
  for (const task of stateful) {
    for (const member of task.previous) {
      if (task.standbys.length < replicas && member.load < share && lacks(task, member.process)) add(task, member)
    }
  }
  const byLoad = new LeastLoaded(processes, ({ load, members }) => load / members.length)
  // In this order the copies of one member's tasks go to different members, which can all take over if it fails.
  for (const task of stateful.sort((a, b) => compareText(a.active!.given.id, b.active!.given.id))) {
    while (task.standbys.length < replicas) {
      const best = lightest(byLoad.find((process) => lacks(task, process))!.members)!
      add(task, task.previous.find(({ load, process }) => load <= best.load && lacks(task, process)) ?? best)
    }
  }
}
