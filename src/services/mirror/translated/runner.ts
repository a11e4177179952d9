/**
 * The process that copies for one translated mirror. It waits while another runner is alive, and begins a new session
 * after each error, for ever.
 *
 * Commands write orders to a topic of the destination (`registry`). A `session` fences the previous runner and loads
 * `stored-state`. `topics` begins the copies, `source-reader` fetches, and `copier` commits batches, progress and
 * `runs` in one transaction. Large batches get only a new header.
 */
import type { MirrorDescription } from "../../../client/admin/mirror-types.js"
import type { ClientCore } from "../../../client/core.js"
import { ClientError, ConfigError, TransactionError } from "../../../client/errors.js"
import { thrownText } from "../../../client/thrown-text.js"
import { backoffMs, Pauses } from "../../../core/env/waiting.js"
import { DeliveryError } from "./batch-writer.js"
import type { Obstacle } from "./copy.js"
import { descriptionOf, mirroredTopicsOf } from "./description.js"
import type { Counters } from "./link.js"
import { type Definition, Registry } from "./registry.js"
import { Session } from "./session.js"
import { checkedDefinition, settingsOf } from "./settings.js"
import { Side } from "./side.js"
import { reportEveryMs, silenceMsMax, StoredState, stateTopicOf } from "./stored-state.js"
import type { Condition } from "../../../core/observe/conditions.js"
import { conditionsOf } from "./condition.js"

/** Creates a client of the source from the stored settings and local secrets. The runner closes it. */
export type ConnectSource = (definition: Pick<Definition, "settings" | "secrets">) => Promise<ClientCore>

const watchEveryMs = 250
const retryMs = { least: 100, most: 5000 }

export class Runner {
  readonly counters: Counters = { bytes: 0, errors: 0 }
  readonly #id: string
  readonly #lifetime: Pauses
  readonly #obstacles = new Map<string, Obstacle>()
  #session: Session | undefined
  #mirrorId: string | undefined
  /** Describes the mirror as this runner has last read it. */
  #describeStored: (() => MirrorDescription) | undefined

  constructor(
    private readonly destination: ClientCore,
    readonly name: string,
    private readonly connect: ConnectSource,
  ) {
    const { env } = destination.cluster
    this.#id = env.random.uuid()
    this.#lifetime = new Pauses(env.timers)
  }

  /** Empty while this runner does not copy. */
  get topics(): MirrorDescription["mirroredTopics"] {
    const progress = [...(this.#session?.link.copies.values() ?? [])].map((copy) => copy.progress)
    return mirroredTopicsOf(progress, this.destination.cluster.env.clock.wallMs())
  }

  /** What `ottla cluster health` reports about this mirror. */
  conditions(): Condition[] {
    const { name, topics: mirroredTopics } = this
    if (this.#session !== undefined)
      return conditionsOf({ name, mirroredTopics, sourceProblem: this.#session.sourceProblem })
    return this.#describeStored === undefined ? [] : conditionsOf(this.#describeStored())
  }

  /** `run` resolves after the next transaction. */
  stop(): void {
    this.#lifetime.end()
    this.#session?.end()
  }

  /** Resolves after `stop`, or when the mirror is deleted. Errors: MIRROR_NOT_FOUND; those of `connect`. */
  async run(): Promise<void> {
    const { env } = this.destination.cluster
    for (let failures = 0; !this.#lifetime.isOver;) {
      const beganMs = env.clock.monotonicMs()
      const side = new Side(this.destination)
      let pauseMs = 0
      try {
        await this.#runOnce(side)
      } catch (error) {
        if (error instanceof ClientError && error.code === "MIRROR_NOT_FOUND" && this.#mirrorId !== undefined)
          return env.log.log("info", `mirror ${this.name} was deleted`)
        if (error instanceof ConfigError || (error instanceof ClientError && error.code === "MIRROR_NOT_FOUND"))
          throw error
        this.counters.errors++
        env.log.log("warn", `mirror ${this.name} begins again: ${explain(error)}`)
        failures = env.clock.monotonicMs() - beganMs > retryMs.most ? 0 : failures + 1
        // The runner that has fenced this one needs time for its first report.
        const leastMs = error instanceof TransactionError ? reportEveryMs : retryMs.least
        const isLearned = error instanceof DeliveryError && !error.cause.retriable
        pauseMs = isLearned ? leastMs : backoffMs(failures + 1, leastMs, retryMs.most)
      } finally {
        await side.close()
      }
      await this.#lifetime.pause(pauseMs + env.random.int(retryMs.least))
    }
  }

  async #runOnce(destination: Side): Promise<void> {
    const { env } = destination
    const registry = new Registry(destination)
    await registry.read()
    const definition = registry.definition(this.name)
    if (this.#mirrorId !== definition.id) this.#obstacles.clear()
    this.#mirrorId = definition.id
    const settings = settingsOf(checkedDefinition(definition))
    const client = await this.connect(definition)
    const source = new Side(client)
    try {
      const stored = new StoredState(destination, stateTopicOf(definition))
      this.#describeStored = () => descriptionOf(definition, registry, stored, env.clock.wallMs())
      await this.#awaitTurn(stored)
      if (this.#lifetime.isOver) return
      const obstacleOf = (key: string) => this.#obstacles.get(key) ?? this.#obstacles.set(key, {}).get(key)!
      const link = {
        ...{ env, definition, settings, source, destination, registry, obstacleOf, counters: this.counters },
        ...{ lifetime: new Pauses(env.timers), copies: new Map(), skipped: { topic: [], group: [], setting: [] } },
      }
      this.#session = new Session(link, stored, this.#id)
      await this.#session.run()
    } finally {
      this.#session = undefined
      await source.close()
      await client.close()
    }
  }

  /** Silence is measured with this machine's clock only, so different clocks cannot make two runners alternate. */
  async #awaitTurn(stored: StoredState): Promise<void> {
    const { clock, log } = this.destination.cluster.env
    let [seen, seenMs, reports] = [-1, 0, 0]
    while (!this.#lifetime.isOver) {
      await stored.read()
      if ((stored.report?.runner ?? this.#id) === this.#id) return
      if (stored.reportOffset > seen) {
        ;[seen, seenMs] = [stored.reportOffset, clock.monotonicMs()]
        if (++reports === 2)
          log.log("info", `another runner copies for mirror ${this.name}. This one waits until it ends`)
      } else if (clock.monotonicMs() - seenMs >= silenceMsMax) return
      await this.#lifetime.pause(watchEveryMs)
    }
  }
}

function explain(error: unknown): string {
  if (!(error instanceof TransactionError)) return thrownText(error)
  if (error.code === "PRODUCER_FENCED" || error.code === "INVALID_PRODUCER_EPOCH")
    return "another runner or a stop has fenced this one, or a transaction took too long"
  const advice = ". For a destination without transactions, set mirror.guarantee=at_least_once"
  return `${error.reason}${error.code === "UNSUPPORTED_VERSION" ? advice : ""}`
}
