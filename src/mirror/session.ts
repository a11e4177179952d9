/**
 * Runs the tasks of a mirror, from the moment when a runner fences the one before until an error of a transaction.
 *
 * Each session loads the stored state again, so it does not matter how the previous one ended.
 */
import type { MirrorTask } from "../client/admin/mirror-types.js"
import { thrownText } from "../client/thrown-text.js"
import { Pauses, within } from "../env/waiting.js"
import { BatchWriter } from "./batch-writer.js"
import { Copier } from "./copier.js"
import { Copy } from "./copy.js"
import { Groups } from "./groups.js"
import type { Link } from "./link.js"
import { isHeartbeats } from "./mirror-maker.js"
import { MirrorMakerTopics } from "./mirror-maker-topics.js"
import { Runs } from "./runs.js"
import { StateWriter } from "./state-writer.js"
import { json, type RunnerReport, type StoredState, transactionalIdOf } from "./stored-state.js"
import { copyAcls, copySettings } from "./topic-rules.js"
import { Topics } from "./topics.js"

const ordersEveryMs = 250
const topicsEveryMs = 2000
const promotionEveryMs = 100
const heartbeatEveryMs = 1000
const retryMsMax = 2000
const abortMsMax = 2000

type TaskState = { -readonly [Name in keyof RunnerReport["tasks"][number]]: RunnerReport["tasks"][number][Name] }

export class Session {
  readonly #writer: BatchWriter
  readonly #state: StateWriter
  readonly #copier: Copier
  readonly #topics: Topics
  readonly #groups: Groups
  readonly #mirrorMaker: MirrorMakerTopics
  readonly #tasks = new Map<MirrorTask["task"], TaskState>()
  /** Its pauses end at each new order. */
  readonly #ordered: Pauses
  /** Its pauses end when copies begin. */
  readonly #begun: Pauses
  #discovered = -1
  /** Like `#discovered`, for rounds that have succeeded. */
  #compared = -1
  #groupRound: Promise<unknown> = Promise.resolve()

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
    this.#ordered = new Pauses(link.env.timers)
    this.#begun = new Pauses(link.env.timers)
    for (const task of ["topics", "settings", "groups", ...(settings.includesAcl ? ["acls" as const] : [])] as const)
      this.#tasks.set(task, {
        task,
        problem: null,
        successMs: null,
        ...stored.report?.tasks.find((t) => t.task === task),
      })
  }

  /** Ends after the next transaction. */
  end(): void {
    this.link.lifetime.end()
    this.#ordered.end()
    this.#begun.end()
    this.#copier.hurry()
  }

  /** Resolves after `end`, or when the definition has changed. */
  async run(): Promise<void> {
    const { env, settings } = this.link
    try {
      await this.#load()
      void this.#repeat("orders", ordersEveryMs, () => this.#readOrders())
      void this.#repeat(
        "topics",
        Math.min(topicsEveryMs, settings.metadataEveryMs),
        () => this.#compareTopics(),
        this.#ordered,
      )
      void this.#repeat("promotion", promotionEveryMs, () => this.#promote())
      if (settings.writesMirrorMakerTopics)
        void this.#repeat("heartbeats", heartbeatEveryMs, () => this.#mirrorMaker.write())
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

  /** A task never gives up. Each new kind of error is logged once. */
  async #repeat(name: string, everyMs: number, work: () => Promise<void>, pauses = this.link.lifetime): Promise<void> {
    const { env, lifetime, counters } = this.link
    const task = this.#tasks.get(name as MirrorTask["task"])
    for (let problem: string | null = null; !lifetime.isOver; ) {
      try {
        await work()
        problem = null
        if (task !== undefined) task.successMs = Math.floor(env.clock.wallMs())
      } catch (error) {
        if (lifetime.isOver) return
        counters.errors++
        if (problem !== thrownText(error)) env.log.log("warn", `task ${name}: ${thrownText(error)}`)
        problem = thrownText(error)
      }
      if (task !== undefined) task.problem = problem
      await pauses.pause(problem === null ? everyMs : Math.min(retryMsMax, 4 * everyMs))
    }
  }

  async #readOrders(): Promise<void> {
    const { registry, definition } = this.link
    const before = registry.end
    await registry.read()
    const current = registry.definitions.find(({ id }) => id === definition.id)
    if (JSON.stringify(current) !== JSON.stringify(definition)) return this.end()
    if (registry.end > before) this.#copier.hurry()
    if (registry.end > this.#discovered) this.#ordered.wake()
  }

  async #compareTopics(): Promise<void> {
    const { registry, settings } = this.link
    const orders = registry.end
    try {
      if (await this.#topics.compare()) {
        this.#copier.hurry()
        this.#begun.wake()
      }
      if (this.#compared < 0) {
        void this.#repeat("groups", settings.groupsEveryMs, () => this.#copyGroups(), this.#begun)
        void this.#repeat("settings", settings.metadataEveryMs, () => copySettings(this.link), this.#begun)
        if (settings.includesAcl)
          void this.#repeat("acls", settings.metadataEveryMs, () => copyAcls(this.link), this.#begun)
      }
      this.#compared = orders
    } finally {
      if (orders > this.#discovered) this.#copier.hurry()
      this.#discovered = orders
    }
  }

  /** One round at a time, so that older offsets do not replace newer ones. */
  #copyGroups(): Promise<void> {
    const round = this.#groupRound.then(() => this.#groups.copy())
    this.#groupRound = round.catch(() => {})
    return round
  }

  /** Stops the promoted partitions if all are complete before and after their groups are copied. */
  async #promote(): Promise<void> {
    const { copies, source, registry, settings } = this.link
    const stopping = [...copies.values()].filter(({ progress }) => progress.state === "STOPPING")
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
    const reached = awaited.map(({ progress }) => progress.next)
    await this.#copyGroups()
    if (settings.writesMirrorMakerTopics) await this.#mirrorMaker.write().catch(() => {})
    if (!(await isComplete()) || awaited.some(({ progress }, index) => progress.next !== reached[index])) return
    for (const copy of stopping) if (copy.progress.state === "STOPPING") copy.enter("STOPPED", registry.end)
    this.#copier.hurry()
  }
}
