/**
 * Knows when a member has started: from then on, its group skips no new record.
 *
 * With "latest", that needs a commit in each partition, also in those of other members. Otherwise the next owner would
 * start at a later end. A member that commits no starts can only promise that it has looked up its own.
 */
import type { Env, Timer } from "../../../core/env/env.js"
import { deferred, within } from "../../../core/env/waiting.js"
import { inBackground } from "../../background.js"
import { ClientError, ClosedError, TimeoutError } from "../../errors.js"
import type { Processed, Start } from "./processed.js"
import type { Starts } from "./starts.js"

const lookAgainMs = 250
/** How long a member waits for the starts of other members. Those of other clients may never commit one. */
const othersMsMax = 10_000

export interface StartingMember {
  /** It commits its starts, by itself or in transactions. */
  storesStarts(): boolean
  /** The group has accepted the member, and it is not taking or giving up partitions. */
  isInside(): boolean
  /** It waits for other members to join, or to be removed. */
  isKeptOut(): boolean
  readsCommitted(): boolean
  /** Repeats a commit that has failed. */
  commit(starts: readonly Start[]): Promise<void> | undefined
}

export class StartWatch {
  #found: readonly Start[] = []
  #isLookedUp = false
  #isStored = false
  #knowsOthersEnds = false
  #insideSinceMs: number | undefined
  #timer: Timer | undefined
  #failure: ClientError | undefined
  readonly #waiting = new Set<() => void>()

  constructor(
    private readonly env: Env,
    private readonly processed: Processed,
    private readonly starts: Starts,
    private readonly member: StartingMember,
    private readonly options: { readonly groupId: string; readonly maxBlockMs: number },
  ) {}

  /** It stays true through rebalances. */
  get hasStarted(): boolean {
    this.look()
    return this.member.storesStarts() ? this.#isStored : this.#isLookedUp
  }

  /** The starts that were found and have no commit. */
  get uncommitted(): readonly Start[] {
    return (this.#found = this.#found.filter((start) => start.isUncommitted()))
  }

  found(starts: readonly Start[]): void {
    this.#found = [...this.uncommitted, ...starts]
    this.look()
  }

  /** Call it after a commit, and when the member's partitions have changed. */
  look(): void {
    if (this.#isStored || this.#failure !== undefined) return
    const { member, starts } = this
    const [isInside, storesStarts] = [member.isInside(), member.storesStarts()]
    if (this.#isLookedUp && !storesStarts) return
    const nowMs = this.env.clock.monotonicMs()
    this.#insideSinceMs = isInside ? (this.#insideSinceMs ?? nowMs) : undefined
    const own = this.processed.all
    const isLookedUp = !own.some(({ committed, position }) => committed < 0 && position.reset === "latest")
    // A member is accepted a moment before it takes its partitions, so one without any waits a while.
    const isSettled = isInside && (own.length > 0 || nowMs >= this.#insideSinceMs! + lookAgainMs)
    if (isLookedUp && (isSettled || member.isKeptOut())) {
      this.#isLookedUp = true
      this.#isStored =
        storesStarts && this.uncommitted.length === 0 && (this.#knowsOthersEnds || !starts.lacksCommitBeside(own))
    }
    if (storesStarts ? this.#isStored : this.#isLookedUp) return void this.#wake()
    this.#timer ??= this.env.timers.after(lookAgainMs, () => inBackground(this.env, "storing starts", this.#retry()))
  }

  async #retry(): Promise<void> {
    const { member } = this
    const mayAsk = (): boolean => this.#failure === undefined && (member.isInside() || member.isKeptOut())
    if (!this.#isStored && member.storesStarts() && mayAsk()) {
      await member.commit(this.uncommitted)
      // The membership reports the errors that last.
      await this.#askForOthers(mayAsk).catch((error: unknown) => {
        if (!(error instanceof ClientError)) throw error
      })
    }
    this.#timer = undefined
    this.look()
  }

  async #askForOthers(mayAsk: () => boolean): Promise<void> {
    await this.starts.readAllCommits(mayAsk)
    const nowMs = this.env.clock.monotonicMs()
    if (this.#knowsOthersEnds || nowMs < (this.#insideSinceMs ?? nowMs) + othersMsMax) return
    await this.starts.noteEndsBeside(this.processed.all, this.member.readsCommitted())
    this.#knowsOthersEnds = true
  }

  /** Errors: TimeoutError after `maxBlockMs`; that of `end`. */
  async started(): Promise<void> {
    const { groupId, maxBlockMs } = this.options
    if (!this.hasStarted && this.#failure === undefined) {
      const { promise, resolve } = deferred()
      this.#waiting.add(resolve)
      await within(this.env.timers, maxBlockMs, promise)
      this.#waiting.delete(resolve)
    }
    if (this.hasStarted) return
    throw this.#failure ?? new TimeoutError(`group ${groupId}: its start is not stored after ${maxBlockMs} ms`)
  }

  #wake(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    for (const resolve of this.#waiting) resolve()
  }

  end(failure: ClientError = new ClosedError("the consumer")): void {
    this.#failure ??= failure
    this.#wake()
  }
}
