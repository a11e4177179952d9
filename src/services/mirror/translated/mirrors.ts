/** The operations on translated mirrors. Each writes an order, and waits until the runner reports its effect. */
import {
  type ComparisonRequest,
  comparisonRequest,
  purposeOf,
  quietMsOf,
  requireAccepted,
  timeoutMsOf,
  withSchemasApart,
} from "../../../client/admin/mirror-gate.js"
import { matching, topicFilter } from "../../../client/admin/mirror-rules.js"
import type {
  ComparingMirrors,
  MirrorComparison,
  MirrorDefinition,
  MirrorDescription,
  MirrorSelection,
  MirrorSummary,
} from "../../../client/admin/mirror-types.js"
import type { ClientCore } from "../../../client/core.js"
import { ClientError, ConfigError, TimeoutError } from "../../../client/errors.js"
import { Pauses } from "../../../core/env/waiting.js"
import { refusedName } from "../setting-changes.js"
import { descriptionOf, noRunner } from "./description.js"
import { applyFinalSettings } from "./record-settings.js"
import { type Action, type Definition, type Order, type Question, Registry, registryTopic } from "./registry.js"
import { checkedDefinition, settingsOf } from "./settings.js"
import { all, Side } from "./side.js"
import { type Skipped, silenceMsMax, StoredState, stateTopicOf, transactionalIdOf } from "./stored-state.js"

const pollEveryMs = 100
/** All orders are evaluated for each topic. */
const ordersMax = 1000
/** They decide the names of topics in the destination. */
const fixedSettings = ["mirror.naming", "mirror.separator", "mirror.source.alias"]

const refusal = (message: string): ClientError => new ClientError("INVALID_REQUEST", message, false)

const notCopied = ({ name, reason }: Skipped[number]): string =>
  `the topic ${name} is not copied: ${reason}. To promote without it, add it to mirror.topics.exclude`

interface Context {
  readonly side: Side
  readonly registry: Registry
}

class Mirror {
  readonly definition: Definition
  readonly stored: StoredState

  /** Errors: MIRROR_NOT_FOUND. */
  constructor(
    private readonly context: Context,
    name: string,
  ) {
    this.definition = context.registry.definition(name)
    this.stored = new StoredState(context.side, stateTopicOf(this.definition))
  }

  describe(isAlive?: boolean): MirrorDescription {
    const { registry, side } = this.context
    return descriptionOf(this.definition, registry, this.stored, side.env.clock.wallMs(), isAlive)
  }

  orderOf(action: Action, { topics = [".*"] }: MirrorSelection): Order {
    ;(action === "start" ? topicFilter : matching)(topics)
    const orders = this.context.registry.entriesOf(this.definition.id).filter(({ kind }) => kind === "order")
    if (orders.length >= ordersMax && action !== "stop")
      throw refusal(`a mirror remembers at most ${ordersMax} different selections. Use another mirror for more topics`)
    return { kind: "order", id: this.definition.id, action, topics }
  }

  /** Waits until the runner's state is as wanted. False: no runner is alive. Errors: TimeoutError. */
  async until(selection: MirrorSelection, isDone: () => boolean, missing: () => string): Promise<boolean> {
    const { stored } = this
    const { env } = this.context.side
    const { signal } = selection
    const timeoutMs = timeoutMsOf(selection)
    const pauses = new Pauses(env.timers)
    const beganMs = env.clock.monotonicMs()
    for (let [seen, seenMs] = [-1, beganMs]; ; await pauses.pause(pollEveryMs)) {
      signal?.throwIfAborted()
      await Promise.all([stored.read(), this.context.registry.read()]).catch((error: unknown) => {
        if (!(error instanceof ClientError && error.retriable)) throw error
        seenMs = env.clock.monotonicMs()
      })
      const nowMs = env.clock.monotonicMs()
      if (isDone()) return true
      if (stored.reportOffset > seen) [seen, seenMs] = [stored.reportOffset, nowMs]
      // A runner that has just been started waits for the silence of the one before.
      const silenceMs = stored.report?.runner ? 2 * silenceMsMax : silenceMsMax / 2
      if (nowMs - seenMs >= silenceMs) return false
      if (nowMs - beganMs >= timeoutMs) throw new TimeoutError(`mirror ${this.definition.name}: ${missing()}`)
    }
  }

  async change(action: Exclude<Action, "promote">, selection: MirrorSelection): Promise<MirrorDescription> {
    const { registry, side } = this.context
    const number = await registry.write([this.orderOf(action, selection)])
    const needsSource = action === "start" || action === "recover"
    const isDone = () => {
      const { applied = -1, discovered = -1 } = this.stored.report ?? {}
      return applied > number && (!needsSource || discovered > number)
    }
    const isAlive = await this.until(selection, isDone, () => `the order to ${action} is stored, but not yet applied`)
    const { name } = this.definition
    if (!isAlive && action !== "stop") selection.onWaiting?.(`the order is stored, but ${noRunner(name)}`)
    // A runner that only seems dead must not commit. Its open transaction would also hold up consumers.
    if (!isAlive && action === "stop" && settingsOf(this.definition).isExactlyOnce) {
      all(await side.admin.fenceProducers([transactionalIdOf(this.definition)]))
      await this.stored.read()
    }
    if (action === "stop") await this.#finish(selection)
    return this.describe(isAlive)
  }

  async #finish({ topics = [".*"], onWaiting }: MirrorSelection): Promise<void> {
    const { registry, side } = this.context
    await registry.read()
    for (const refused of await applyFinalSettings(side, registry, this.definition, matching(topics)))
      onWaiting?.(`${refusedName(refused)} is not as in the source: ${refused.error.message}`)
  }

  /** Asks the runner for a comparison. `check` throws if waiting is useless. */
  async compare(
    request: ComparisonRequest,
    selection: MirrorSelection,
    check: () => unknown = () => {},
    missing = (): string => "the runner has not compared the clusters in time",
  ): Promise<MirrorComparison> {
    const { registry, side } = this.context
    const { id, name } = this.definition
    const quietMs = quietMsOf(selection)
    const question: Question = { kind: "question", id, action: side.env.random.uuid(), request, quietMs }
    await registry.write([question])
    const isDone = (): boolean => {
      check()
      return registry.current(question)?.answer !== undefined
    }
    const timeoutMs = timeoutMsOf(selection) + quietMs + request.readMs
    try {
      if (!(await this.until({ ...selection, timeout: timeoutMs }, isDone, missing))) throw refusal(noRunner(name))
      const answer = registry.current(question)!.answer!
      if ("growth" in answer) throw new TimeoutError(answer.growth)
      return answer.comparison
    } finally {
      await registry.write([], [question])
    }
  }

  async promote(selection: MirrorSelection): Promise<MirrorDescription> {
    const { registry } = this.context
    const order = this.orderOf("promote", selection)
    const request = comparisonRequest("promote", selection)
    const selects = matching(order.topics)
    await this.stored.read()
    // The other topics must not stop first.
    const uncopied = withSchemasApart(this.stored.skipped).find(({ kind, name }) => kind === "topic" && selects(name))
    if (uncopied !== undefined) throw refusal(notCopied(uncopied))
    const number = await registry.write([{ ...order, isHeld: true }])
    const left = () =>
      [...this.stored.progress.values()].filter(({ sourceTopic, state }) => selects(sourceTopic) && state !== "STOPPED")
    const isDone = () => {
      const { applied = -1, discovered = -1, sourceProblem } = this.stored.report ?? {}
      if (Math.min(applied, discovered) <= number) return false
      const failed = left().find(({ state }) => state === "FAILED")
      if (failed) throw refusal(`${failed.topic}-${failed.partition} has failed: ${failed.failure?.reason}`)
      if (sourceProblem) throw refusal(`promote needs the source: ${sourceProblem}. Without it, use stop`)
      const refused = withSchemasApart(this.stored.skipped).find(({ kind, name }) => kind === "topic" && selects(name))
      if (refused) throw refusal(notCopied(refused))
      return left().length === 0
    }
    const missing = () => {
      const problem = [...left(), ...(this.stored.report?.tasks ?? [])].find((each) => each.problem)?.problem
      return `${left().length} partitions are not complete, and copying continues. ${problem ?? "Stop the producers of the source"}`
    }
    try {
      const comparison = await this.compare(request, selection, isDone, missing)
      selection.onComparison?.(comparison)
      requireAccepted(comparison, request)
      await registry.write([order])
      if (!(await this.until(selection, isDone, missing))) throw refusal(noRunner(this.definition.name))
    } catch (error) {
      // Otherwise the mirror would stop at some later moment without new records.
      await registry.write([], [order])
      throw error
    }
    await registry.write([{ ...order, action: "stop" }], [order])
    await this.#finish(selection)
    return this.describe(true)
  }
}

export class TranslatedMirrors implements ComparingMirrors {
  constructor(private readonly destination: ClientCore) {}

  async #with<T>(use: (context: Context) => Promise<T>): Promise<T> {
    const side = new Side(this.destination)
    try {
      const registry = new Registry(side)
      await registry.read()
      return await use({ side, registry })
    } finally {
      await side.close()
    }
  }

  async create({ name, settings }: MirrorDefinition): Promise<void> {
    const id = this.destination.cluster.env.random.bytes(4).toString("hex")
    const definition = checkedDefinition({ kind: "definition", name, id, settings, secrets: [] })
    await this.#with(async ({ side, registry }) => {
      const known = registry.definitions.find((each) => each.name === name)
      const textOf = (each: Definition) => JSON.stringify([Object.entries(each.settings).sort(), each.secrets])
      if (known !== undefined && textOf(known) === textOf(definition)) return
      if (known !== undefined) throw refusal(`the mirror ${name} exists already, with other settings`)
      await side.provide(registryTopic)
      await side.provide(stateTopicOf(definition), 2)
      await registry.write([definition])
    })
  }

  alter(name: string, changes: Readonly<Record<string, string | null>>): Promise<void> {
    return this.#with(async ({ registry }) => {
      const before = registry.definition(name)
      const entries = Object.entries({ ...before.settings, ...changes })
      const settings = Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== null))
      const hasTopics = registry.entriesOf(before.id).some(({ kind }) => kind === "claim")
      const fixed = fixedSettings.find((setting) => settings[setting] !== before.settings[setting])
      if (hasTopics && fixed) throw new ConfigError(`${fixed} cannot change after topics have been copied`)
      const secrets = before.secrets.filter((secret) => changes[secret] !== null)
      await registry.write([checkedDefinition({ ...before, settings, secrets })])
    })
  }

  #change(action: Exclude<Action, "promote">) {
    return (name: string, selection: MirrorSelection = {}): Promise<MirrorDescription> =>
      this.#with((context) => new Mirror(context, name).change(action, selection))
  }

  readonly start = this.#change("start")
  readonly pause = this.#change("pause")
  readonly resume = this.#change("resume")
  readonly stop = this.#change("stop")
  readonly recover = this.#change("recover")

  promote(name: string, selection: MirrorSelection = {}): Promise<MirrorDescription> {
    return this.#with((context) => new Mirror(context, name).promote(selection))
  }

  async compare(name: string, selection: MirrorSelection = {}): Promise<MirrorComparison> {
    if (selection.failBack === true) throw new ConfigError("failBack is only for exact mirrors")
    const request = comparisonRequest(purposeOf(selection), selection)
    return this.#with((context) => new Mirror(context, name).compare(request, selection))
  }

  delete(name: string): Promise<void> {
    return this.#with(async (context) => {
      const { registry, side } = context
      const { mirroredTopics } = await describe(context, name)
      const running = mirroredTopics.find(({ partitions }) => partitions.some(({ state }) => state !== "STOPPED"))
      if (running !== undefined)
        throw refusal(`the mirror ${name} still copies ${running.name}. Promote or stop it first`)
      const definition = registry.definition(name)
      await registry.write([], registry.entriesOf(definition.id))
      const [{ error } = {}] = await side.admin.deleteTopics([stateTopicOf(definition)])
      if (error !== undefined) side.env.log.log("warn", `the mirror is deleted, but its topic stays: ${error.message}`)
    })
  }

  async list(): Promise<MirrorSummary[]> {
    return (await this.describeAll()).map(({ name, mode, source, topics, partitionsByState }) => ({
      name,
      mode,
      source,
      topics,
      partitionsByState,
    }))
  }

  describeAll(): Promise<MirrorDescription[]> {
    return this.#with(async (context) => {
      const found: MirrorDescription[] = []
      for (const { name } of context.registry.definitions) found.push(await describe(context, name))
      return found.sort((a, b) => (a.name < b.name ? -1 : 1))
    })
  }

  describe(name: string): Promise<MirrorDescription> {
    return this.#with((context) => describe(context, name))
  }
}

async function describe(context: Context, name: string): Promise<MirrorDescription> {
  const mirror = new Mirror(context, name)
  if (await context.side.exists(stateTopicOf(mirror.definition))) await mirror.stored.read()
  return mirror.describe()
}
