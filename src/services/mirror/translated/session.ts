/**
 * Runs the tasks of a mirror, from the moment when a runner fences the one before until an error of a transaction.
 *
 * Each session loads the stored state again, so it does not matter how the previous one ended.
 */
import type { MirrorTask } from "../../../client/admin/mirror-types.js"
import { within } from "../../../core/env/waiting.js"
import { RepeatedTask } from "../repeated-task.js"
import { BatchWriter } from "./batch-writer.js"
import { Comparisons } from "./comparisons.js"
import { Copier } from "./copier.js"
import { Copy } from "./copy.js"
import { Groups } from "./groups.js"
import type { Link } from "./link.js"
import { isHeartbeats } from "./mirror-maker.js"
import { MirrorMakerTopics } from "./mirror-maker-topics.js"
import { examineGaps } from "./missed-deletions.js"
import { Runs } from "./runs.js"
import { StateWriter } from "./state-writer.js"
import { json, type RunnerReport, type StoredState, transactionalIdOf } from "./stored-state.js"
import { copyAcls, copySettings } from "./topic-rules.js"
import { Topics } from "./topics.js"

const ordersEveryMs = 250
const topicsEveryMs = 2000
const gapsEveryMs = 500
const promotionEveryMs = 100
const heartbeatEveryMs = 1000
const retryMsMax = 2000
const abortMsMax = 2000

type TaskName = MirrorTask["task"] | "orders" | "gaps" | "promotion" | "comparisons" | "heartbeats"
type TaskState = { -readonly [Name in keyof RunnerReport["tasks"][number]]: RunnerReport["tasks"][number][Name] }

export class Session {
  readonly #writer: BatchWriter
  readonly #state: StateWriter
  readonly #copier: Copier
  readonly #topics: Topics
  readonly #groups: Groups
  readonly #mirrorMaker: MirrorMakerTopics
  readonly #tasks = new Map<TaskName, TaskState>()
  readonly #running = new Map<TaskName, RepeatedTask>()
  #discovered = -1
  /** Like `#discovered`, for rounds that have succeeded. */
  #compared = -1

  /** `stored`: read so far. `runner`: the id of this process. */
  constructor(
    readonly link: Link,
    private readonly stored: StoredState,
    private readonly runner: string,
  ) {
    const { destination, settings, definition } = link
    this.#writer = new BatchWriter(destination, settings.isExactlyOnce ? transactionalIdOf(definition) : null)
    this.#state = new StateWriter(link, this.#writer)
    this.#copier = new Copier(link, this.#writer, this.#state, (applied) => this.#report(applied))
    const committed = () => this.#copier.committed()
    this.#topics = new Topics(link)
    this.#mirrorMaker = new MirrorMakerTopics(link, committed)
    this.#groups = new Groups(link, committed, this.#mirrorMaker)
    for (const task of ["topics", "settings", "groups", ...(settings.includesAcl ? ["acls" as const] : [])] as const)
      this.#tasks.set(task, {
        task,
        problem: null,
        successMs: null,
        ...stored.report?.tasks.find((t) => t.task === task),
      })
  }

  get sourceProblem(): string | null {
    return this.#topics.sourceProblem
  }

  /** Ends after the next transaction. */
  end(): void {
    this.link.lifetime.end()
    for (const task of this.#running.values()) task.stop()
    this.#copier.hurry()
  }

  /** Resolves after `end`, or when the definition has changed. */
  async run(): Promise<void> {
    const { env, settings } = this.link
    try {
      await this.#load()
      this.#repeat("orders", ordersEveryMs, () => this.#readOrders())
      this.#repeat("topics", Math.min(topicsEveryMs, settings.metadataEveryMs), () => this.#compareTopics())
      this.#repeat("gaps", gapsEveryMs, () => examineGaps(this.link))
      this.#repeat("promotion", promotionEveryMs, () => this.#promote())
      const copyMetadata = () =>
        Promise.all((["groups", "settings", "acls"] as const).map((task) => this.#running.get(task)?.run()))
      const comparisons = new Comparisons(this.link, () => this.#copier.committed(), copyMetadata)
      this.#repeat("comparisons", ordersEveryMs, () => comparisons.answer(this.#discovered))
      if (settings.writesMirrorMakerTopics)
        this.#repeat("heartbeats", heartbeatEveryMs, () => this.#mirrorMaker.write())
      await Promise.all([this.#copier.reader.run(), this.#copier.run()])
    } catch (error) {
      this.end()
      await within(env.timers, abortMsMax, this.#writer.abort())
      throw error
    } finally {
      this.#writer.close()
    }
  }

  async #load(): Promise<void> {
    const { link, stored } = this
    const { pagesEnd, progressEnd } = await this.#state.begin(json(this.#report(-1)))
    await stored.read(progressEnd)
    const { found, covered } = await stored.readPages(pagesEnd)
    // Compaction keeps the last record of a key, even if it does not count.
    if (covered.length + stored.covered.length > 0) {
      await this.#state.write(covered, stored.covered)
      await this.#writer.commit()
    }
    await link.registry.read()
    for (const [key, each] of stored.progress) {
      const runs = new Runs(found.get(key))
      runs.truncate(each.next)
      link.copies.set(
        key,
        new Copy({ ...each }, runs, link.obstacleOf(key), link.env.clock.wallMs(), JSON.stringify(each)),
      )
    }
    for (const kind of ["topic", "group"] as const)
      link.skipped[kind] = stored.skipped.filter((each) => each.kind === kind)
    link.env.log.log("info", `mirror ${link.definition.name} is running`, { partitions: link.copies.size })
  }

  #report(applied: number): RunnerReport {
    const { env, lifetime } = this.link
    return {
      runner: lifetime.isOver ? null : this.runner,
      timeMs: Math.floor(env.clock.wallMs()),
      applied,
      discovered: this.#discovered,
      sourceProblem: this.#topics.sourceProblem,
      tasks: [...this.#tasks.values()],
    }
  }

  #repeat(task: TaskName, everyMs: number, work: () => Promise<void>): void {
    const { env, lifetime, counters, definition } = this.link
    if (lifetime.isOver) return
    const state = this.#tasks.get(task)
    const onResult = (problem: string | null): void => {
      if (problem !== null) counters.errors++
      if (state === undefined) return
      state.problem = problem
      if (problem === null) state.successMs = Math.floor(env.clock.wallMs())
    }
    const options = { mirror: definition.name, task, retryMsMax: Math.min(retryMsMax, 4 * everyMs), onResult }
    const repeated = new RepeatedTask(env, options, () => work().then(() => everyMs))
    this.#running.set(task, repeated)
    void repeated.run()
  }

  async #readOrders(): Promise<void> {
    const { registry, definition } = this.link
    const before = registry.end
    await registry.read()
    const current = registry.definitions.find(({ id }) => id === definition.id)
    if (JSON.stringify(current) !== JSON.stringify(definition)) return this.end()
    if (registry.end > before) this.#copier.hurry()
    if (registry.end > this.#discovered) void this.#running.get("topics")?.run()
  }

  async #compareTopics(): Promise<void> {
    const { registry, settings } = this.link
    const orders = registry.end
    try {
      if (await this.#topics.compare()) {
        this.#copier.hurry()
        for (const task of ["groups", "settings", "acls"] as const) void this.#running.get(task)?.run()
      }
      if (this.#compared < 0) {
        this.#repeat("groups", settings.groupsEveryMs, () => this.#groups.copy())
        this.#repeat("settings", settings.metadataEveryMs, () => copySettings(this.link))
        if (settings.includesAcl) this.#repeat("acls", settings.metadataEveryMs, () => copyAcls(this.link))
      }
      this.#compared = orders
    } finally {
      if (orders > this.#discovered) this.#copier.hurry()
      this.#discovered = orders
    }
  }

  /** Stops the promoted partitions if all are complete before and after their groups are copied. */
  async #promote(): Promise<void> {
    const { copies, source, registry, settings } = this.link
    const stopping = [...copies.values()].filter(
      ({ progress }) =>
        progress.state === "STOPPING" && registry.mayPromote(this.link.definition.id, progress.sourceTopic),
    )
    if (stopping.length === 0 || stopping.some(({ progress }) => progress.stateSince > this.#compared)) return
    // Heartbeats never end.
    const awaited = stopping.filter((copy) => !isHeartbeats(settings.naming, copy.source.topic))
    const isComplete = async () => {
      const ends = await source.offsets(
        awaited.map((copy) => copy.source),
        "latest",
      )
      return awaited.every(({ progress }, index) => typeof ends[index] === "number" && progress.next >= ends[index])
    }
    if (!(await isComplete())) return
    if (awaited.some(({ progress }) => progress.gap !== undefined)) return
    const reached = awaited.map(({ progress }) => progress.next)
    // Runs of a task never overlap, so older offsets do not replace newer ones.
    const problem = await this.#running.get("groups")?.run()
    if (problem !== null) throw new Error(`the offsets of the groups are not copied: ${problem}`)
    await this.#running.get("settings")?.run()
    if (settings.writesMirrorMakerTopics) await this.#mirrorMaker.write().catch(() => {})
    if (!(await isComplete()) || awaited.some(({ progress }, index) => progress.next !== reached[index])) return
    for (const copy of stopping) if (copy.progress.state === "STOPPING") copy.enter("STOPPED", registry.end)
    this.#copier.hurry()
  }
}
