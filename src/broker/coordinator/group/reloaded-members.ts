/**
 * Finds the members whose process was reloaded, so that a broker for development does not wait for their sessions.
 *
 * A member counts as reloaded if its connection has been closed for `reconnectMsMax`, and another member has joined
 * since its last request. A closed connection alone is not enough, because many clients reconnect only for their next
 * heartbeat. A member that is removed by mistake is fenced and joins again, as after the end of its session.
 */
import type { Timer, Timers } from "../../../core/env/env.js"

export const reconnectMsMax = 1000
/** Above this number, the member with the oldest request is forgotten. It stays in its group until its session ends. */
const watchedMembersMax = 10_000

export interface MemberConnection {
  /** Returns a function that removes `run`. */
  onClosed(run: () => void): () => void
}

interface WatchedMember {
  readonly groupId: string
  readonly memberId: string
  hasSuccessor: boolean
  isAway: boolean
  stopListening?: () => void
  timer?: Timer
}

export class ReloadedMembers {
  /** In the order of their last requests. */
  readonly #members = new Map<string, WatchedMember>()

  constructor(
    private readonly timers: Timers,
    /** Also gets members that have left, or whose join was refused. */
    private readonly onReloaded: (groupId: string, memberId: string) => void,
  ) {}

  /** A member has sent a request on this connection. `isNew`: it asks to enter the group, and may have no id yet. */
  seen(groupId: string, memberId: string, connection: MemberConnection, isNew = false): void {
    if (isNew) this.#noteSuccessor(groupId, memberId)
    if (memberId === "") return
    const key = `${groupId.length} ${groupId} ${memberId}`
    this.#forget(key)
    if (this.#members.size >= watchedMembersMax) this.#forget(this.#members.keys().next().value!)
    const member: WatchedMember = { groupId, memberId, hasSuccessor: false, isAway: false }
    this.#members.set(key, member)
    member.stopListening = connection.onClosed(() => {
      member.timer = this.timers.after(reconnectMsMax, () => {
        member.isAway = true
        this.#check(key, member)
      })
    })
  }

  stop(): void {
    for (const key of this.#members.keys()) this.#forget(key)
  }

  #noteSuccessor(groupId: string, memberId: string): void {
    for (const [key, member] of this.#members) {
      if (member.groupId !== groupId || member.memberId === memberId) continue
      member.hasSuccessor = true
      this.#check(key, member)
    }
  }

  #check(key: string, { groupId, memberId, isAway, hasSuccessor }: WatchedMember): void {
    if (!isAway || !hasSuccessor) return
    this.#forget(key)
    this.onReloaded(groupId, memberId)
  }

  #forget(key: string): void {
    const member = this.#members.get(key)
    member?.stopListening?.()
    member?.timer?.cancel()
    this.#members.delete(key)
  }
}
