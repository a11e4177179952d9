/** What pages and event streams have in common: they visit any instance, read at their own pace, leave and return. */
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { OffsetsOf, TopicHistory, Trail } from "../../checkers/followed-records.js"
import type { Instance } from "./instance.js"
import type { PagesSite } from "./site.js"

/** One connection to an instance. */
export interface Visit {
  readonly instance: Instance
  /** Aborts when the visitor leaves, or the instance dies. */
  readonly signal: AbortSignal
  /** Undefined: the visit has ended first. */
  during<T>(work: Promise<T>): Promise<T | undefined>
}

const stallCheckMs = 500

export abstract class Visitor {
  readonly trails: Trail[] = []
  readonly pace: "fast" | "slow" | "stalls"
  /** Undefined: the next visit begins a new one. */
  trail: Trail | undefined
  readonly #staysMsMax: number

  constructor(
    protected readonly site: PagesSite,
    readonly name: string,
    protected readonly random: SeededRandom,
    private readonly kind: keyof Instance["visits"],
  ) {
    this.pace = random.pick(["fast", "fast", "slow", "stalls"] as const)
    this.#staysMsMax = random.pick([1_000, 5_000, 60_000])
  }

  abstract offsetsIn(history: TopicHistory): OffsetsOf

  /** Reads until the visit ends or fails. */
  protected abstract read(visit: Visit): Promise<void>

  /** `instances` has the present process of each machine. */
  async run(instances: readonly Instance[]): Promise<void> {
    const { site, random } = this
    while (site.phase !== "over") {
      await site.world.sleep(random.magnitude(10, site.phase === "writing" ? 4_000 : 100))
      const instance = random.pick(instances)
      if (!instance.isDead && !this.#isOver) await this.#visit(instance)
    }
  }

  get #isOver(): boolean {
    return this.site.phase === "over"
  }

  async #visit(instance: Instance): Promise<void> {
    const { site } = this
    const ending = new AbortController()
    const { signal } = ending
    const leave = (): void => ending.abort()
    const during = <T>(work: Promise<T>): Promise<T | undefined> =>
      new Promise((resolve, reject) => {
        const end = (): void => resolve(undefined)
        if (signal.aborted) end()
        signal.addEventListener("abort", end)
        work.then(resolve, reject).finally(() => signal.removeEventListener("abort", end))
      })
    // A visitor that leaves after the faults would hide a reader that hangs.
    site.world.at(this.random.int(this.#staysMsMax), "a visitor leaves", () => site.phase === "writing" && leave())
    instance.visits[this.kind].add(leave)
    site.count("visits")
    try {
      await this.read({ instance, signal, during })
    } finally {
      leave()
      instance.visits[this.kind].delete(leave)
    }
  }

  protected begin(trail: Omit<Trail, "name" | "steps">, position: string): Trail {
    this.trail = { ...trail, name: this.name, steps: [{ position }] }
    this.trails.push(this.trail)
    return this.trail
  }

  /** The time between two reads. */
  protected async linger({ signal, during }: Visit): Promise<void> {
    const { site, random, pace } = this
    const sleep = (ms: number): Promise<void> => during(site.world.sleep(ms))
    if (site.phase === "writing" && pace === "slow") await sleep(random.magnitude(1, 400))
    if (pace !== "stalls") return
    if (site.phase === "writing" && random.chance(0.2)) await sleep(random.between(500, 6_000))
    while (site.phase === "settling" && !signal.aborted) await sleep(stallCheckMs)
  }

  /** An instance has no other error to give than that of a topic that does not exist. */
  protected failedWith(error: unknown): void {
    if (this.site.histories[0]!.deletedMs > this.site.world.nowMs) this.site.violated(`${this.name} fails: ${error}`)
    this.site.count("visitErrors")
  }
}
