/** The tasks of a thread in all roles: follows the assignments of the group, and reports the progress of restores. */
import { inputTopicsOf } from "../../core/assignment/streams-topology.js"
import type { Timer } from "../../core/env/env.js"
import { type AssignedTask, taskName } from "./group-protocol.js"
import type { TaskLoop } from "./task-loop.js"
import { type LocalTask, type SlotParts, TaskSlot } from "./task-slot.js"
import type { ThreadEvents } from "./thread.js"

/**
 * How long the stores of a revoked task stay open. A group revokes a task before it assigns it in another role, and
 * before it returns it to a member that it had removed.
 */
const leavingMs = 30_000
const progressMs = 1_000

export class TaskSet {
  readonly #slots = new Map<string, TaskSlot>()
  /** Active tasks with changelogs whose restore was not reported as done. */
  readonly #restoring = new Set<TaskSlot>()
  #membership: "starting" | "assigned" | "rebalancing" = "starting"
  #loadsGlobalTables: boolean
  #progressTimer: Timer | undefined
  #isClosed = false

  constructor(
    private readonly parts: SlotParts,
    private readonly loop: TaskLoop,
    private readonly events: ThreadEvents,
  ) {
    this.#loadsGlobalTables = parts.plan.globalTables.length > 0
  }

  get all(): LocalTask[] {
    return [...this.#slots.values()]
  }

  get hasGlobalTables(): boolean {
    return !this.#loadsGlobalTables && !this.#isClosed
  }

  get state(): "starting" | "restoring" | "running" | "rebalancing" {
    if (this.#membership !== "assigned") return this.#membership
    const waits = this.all.some(({ role, task }) => role === "active" && task === undefined)
    return waits || this.#loadsGlobalTables ? "restoring" : "running"
  }

  assign(tasks: readonly AssignedTask[]): void {
    if (this.#isClosed) return
    this.#membership = "assigned"
    for (const task of tasks) {
      const subtopology = this.parts.plan.subtopologies.find(({ id }) => id === task.subtopology)
      if (subtopology === undefined) continue
      const slot = this.#slots.get(taskName(task)) ?? new TaskSlot(this.parts, subtopology, task.partition)
      this.#slots.set(slot.name, slot)
      slot.role = task.role
      if (task.role === "active") this.loop.add(slot)
      else slot.state.follow()
    }
    this.report()
  }

  async revoke(tasks: readonly AssignedTask[], isLost: boolean): Promise<void> {
    const slots = tasks.flatMap((task) => this.#slots.get(taskName(task)) ?? [])
    const active = slots.filter(({ role }) => role === "active")
    if (isLost) this.#membership = "rebalancing"
    this.report()
    if (active.length > 0) await this.loop.remove(active, isLost)
    if (this.#isClosed) return
    for (const slot of slots) {
      // It also ends a restore.
      if (slot.role === "active") slot.state.follow()
      slot.role = "leaving"
      slot.leftMs = this.parts.env.clock.monotonicMs()
      this.#restoring.delete(slot)
    }
    this.report()
  }

  globalTablesLoaded(): void {
    if (this.#loadsGlobalTables)
      this.events.restoring({ ...this.parts.local.globalProgress, task: "global", isDone: true })
    this.#loadsGlobalTables = false
    this.loop.globalTablesLoaded()
    this.report()
  }

  /** A task has started or stopped. */
  report(): void {
    if (this.#isClosed) return
    for (const slot of this.#slots.values()) {
      if (slot.role !== "active" || slot.subtopology.changelogTopics.length === 0) continue
      if (slot.task === undefined) this.#restoring.add(slot)
      else if (this.#restoring.delete(slot))
        this.events.restoring({ ...slot.state.progress, task: slot.name, isDone: true })
    }
    if (this.#restoring.size > 0 || this.#loadsGlobalTables)
      this.#progressTimer ??= this.parts.env.timers.after(progressMs, () => this.#reportProgress())
    this.events.changed()
  }

  #reportProgress(): void {
    this.#progressTimer = undefined
    const { restoring } = this.events
    if (this.#loadsGlobalTables) restoring({ ...this.parts.local.globalProgress, task: "global", isDone: false })
    for (const { state, name } of this.#restoring) restoring({ ...state.progress, task: name, isDone: false })
    this.report()
  }

  get processed(): TaskSlot["processed"] {
    return [...this.#slots.values()].flatMap((slot) => slot.processed)
  }

  get expired(): TaskSlot["expired"] {
    return [...this.#slots.values()].flatMap((slot) => slot.expired)
  }

  /** The topic was created again. Its readers start again, and find no committed offset. */
  recreated(topic: string): void {
    const readers = [...this.#slots.values()].filter(({ subtopology }) => inputTopicsOf(subtopology).includes(topic))
    if (readers.length > 0) this.loop.restart(readers)
  }

  keepHouse(): void {
    const nowMs = this.parts.env.clock.monotonicMs()
    for (const slot of this.#slots.values()) {
      if (slot.role !== "leaving" || nowMs - slot.leftMs < leavingMs) continue
      this.#slots.delete(slot.name)
      void slot.state.close({ keep: true })
    }
    const grown = [...this.#slots.values()].filter((slot) => slot.lacksInput)
    if (grown.length > 0) this.loop.restart(grown)
    this.loop.renewOffsets()
  }

  close(): void {
    this.#isClosed = true
    this.#progressTimer?.cancel()
    for (const slot of this.#slots.values()) slot.stop()
    this.#slots.clear()
  }
}
