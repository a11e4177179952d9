/** Knows why a member of a group has no partitions, and logs it once if other members are the reason. */
import type { Env, Timer } from "../../../core/env/env.js"
import { type Status, starting, waiting, waitingForMembers, working } from "../../status.js"

/** A join among running members takes less: one heartbeat, or the delay of a new group's first rebalance. */
const usualJoinMs = 3_200
/** Also includes finding the coordinator and taking the partitions. */
const usualWaitMs = 3_500
const lookAgainMs = 500
/** A member that has not even reached its coordinator in this time has logged another reason. */
const lookMsMax = 60_000

export interface Member {
  hasPartitions(): boolean
  /** The group has accepted the member. */
  isAccepted(): boolean
  /** How long the group has kept its request to join waiting. */
  joiningMs(): number
  /** Something else that it waits for. */
  problem(): string | undefined
}

export class WaitForPartitions {
  #sinceMs = 0
  #hasWorked = false
  #timer: Timer | undefined
  #isEnded = false

  constructor(
    private readonly env: Env,
    private readonly groupId: string,
    private readonly member: Member,
  ) {
    this.#begin()
  }

  /** The member has taken or given up partitions. */
  changed(hadPartitions: boolean): void {
    if (this.member.hasPartitions()) {
      this.#hasWorked = true
      this.#timer?.cancel()
    } else if (hadPartitions && !this.#isEnded) this.#begin()
  }

  /** The group has kept the member's request to join waiting for longer than usual. */
  get isKeptOut(): boolean {
    return this.member.joiningMs() >= usualJoinMs
  }

  get status(): Status {
    const { member, groupId } = this
    const problem = member.problem()
    if (problem !== undefined) return waiting(problem)
    if (member.hasPartitions()) return working
    const isLong = this.#waitedMs >= usualWaitMs
    if (isLong && (member.isAccepted() || this.isKeptOut))
      return waitingForMembers(`other members of the group ${groupId} have the partitions, or are still joining`)
    if (!this.#hasWorked) return starting(`the consumer joins the group ${groupId}`)
    return isLong ? waiting(`the consumer is out of the group ${groupId}, and joins it again`) : working
  }

  end(): void {
    this.#isEnded = true
    this.#timer?.cancel()
  }

  get #waitedMs(): number {
    return this.env.clock.monotonicMs() - this.#sinceMs
  }

  #begin(): void {
    this.#sinceMs = this.env.clock.monotonicMs()
    this.#timer?.cancel()
    this.#timer = this.env.timers.after(usualWaitMs, () => this.#look(false))
  }

  /** Logs only at the second look, because the group may have accepted the member a moment ago. */
  #look(wasHeld: boolean): void {
    const { state, ready, reason } = this.status
    const isHeld = state === "waiting" && ready
    if (isHeld && wasHeld) {
      const advice =
        "A member with a long handler delays this by up to 5 minutes by default. A process that was killed or not closed keeps its partitions for up to 45 s by default, until its session timeout is over"
      this.env.log.log("info", `the consumer waits, because ${reason}. ${advice}`, { groupId: this.groupId })
    } else if (this.#waitedMs < lookMsMax) this.#timer = this.env.timers.after(lookAgainMs, () => this.#look(isHeld))
  }
}
