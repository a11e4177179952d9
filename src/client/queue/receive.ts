/** One call of `receive`: waits until the member has records for it. */
import type { Timer } from "../../core/env/env.js"
import type { LockedRecord } from "./delivery.js"
import type { ShareMember, Taker } from "./share-member.js"

/** How long after the end of its wait a call still waits for brokers that have not responded. */
const lateAnswersMs = 1_000

export function receiveFrom(
  member: ShareMember,
  max: number,
  waitMs: number,
  signal: AbortSignal | undefined,
): Promise<LockedRecord[]> {
  if (signal?.aborted === true) return Promise.resolve([])
  const { clock, timers } = member.env
  return new Promise((resolve, reject) => {
    const fetchesBefore = new Map(member.routes.all.map((session) => [session, session.fetches]))
    let isOver = waitMs === 0
    let timer: Timer | undefined
    const end = () => {
      member.takers.delete(taker)
      timer?.cancel()
      signal?.removeEventListener("abort", giveUp)
    }
    const giveUp = () => {
      taker.take([])
      member.stir()
    }
    const taker: Taker = {
      wanted: max,
      untilMs: clock.monotonicMs() + waitMs,
      take: (deliveries) => {
        end()
        for (const { lock } of deliveries) lock.isKept = false
        resolve(deliveries)
      },
      missed: () => {
        // Also a call without a wait asks each broker once.
        const isAsked = member.routes.fetching.every((each) => each.fetches > (fetchesBefore.get(each) ?? 0))
        if (isOver && isAsked && (member.isQuiet || member.takers.size > 1)) giveUp()
      },
      fail: (error) => {
        end()
        reject(error)
      },
    }
    if (isOver) timer = timers.after(lateAnswersMs, giveUp)
    else if (waitMs < Number.POSITIVE_INFINITY)
      timer = timers.after(waitMs, () => {
        isOver = true
        timer = timers.after(lateAnswersMs, giveUp)
        member.stir()
      })
    signal?.addEventListener("abort", giveUp, { once: true })
    member.add(taker)
  })
}
