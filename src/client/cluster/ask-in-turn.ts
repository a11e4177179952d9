/** Asks candidates one after the other until one has a result, and does not wait long for a silent one. */
import type { Timer, Timers } from "../../core/env/env.js"
import { afterInput } from "../../core/net/link-progress.js"

/** More would multiply the work of a cluster in which all brokers are slow. */
const askedAtOnceMax = 2

/**
 * Orders candidates so that their hosts take turns. The first one stays. All brokers of a frozen machine are silent,
 * so the two that are asked at once must be on different ones.
 */
export function hostsInTurn<C>(candidates: readonly C[], hostOf: (candidate: C) => string): C[] {
  const counts = new Map<string, number>()
  const ranked = candidates.map((candidate) => {
    const turn = counts.get(hostOf(candidate)) ?? 0
    counts.set(hostOf(candidate), turn + 1)
    return { candidate, turn }
  })
  return ranked.sort((a, b) => a.turn - b.turn).map(({ candidate }) => candidate)
}

/**
 * `ask` resolves with undefined if the candidate has failed; its rejection ends the whole call. After `patienceMs`, a
 * candidate at another place is asked too. Resolves with the first result, or with undefined if all have failed.
 */
export function askInTurn<C, R>(
  { timers, patienceMs }: { readonly timers: Timers; readonly patienceMs: number | undefined },
  candidates: readonly C[],
  placeOf: (candidate: C) => string,
  ask: (candidate: C, isOver: () => boolean) => Promise<R | undefined>,
): Promise<R | undefined> {
  const left = [...candidates]
  const asked = new Set<string>()
  let timer: Timer | undefined
  let isOver = false
  return new Promise<R | undefined>((resolve, reject) => {
    const nextIndex = (): number => left.findIndex((each) => !asked.has(placeOf(each)))
    const askNext = (): void => {
      timer?.cancel()
      if (isOver) return
      const index = nextIndex()
      if (index < 0 && asked.size === 0) resolve(undefined)
      if (index < 0) return
      const candidate = left.splice(index, 1)[0]!
      asked.add(placeOf(candidate))
      if (patienceMs !== undefined && asked.size < askedAtOnceMax && nextIndex() >= 0)
        timer = afterInput(timers, patienceMs, askNext)
      ask(candidate, () => isOver).then((result) => {
        asked.delete(placeOf(candidate))
        if (result === undefined) askNext()
        else resolve(result)
      }, reject)
    }
    askNext()
  }).finally(() => {
    isOver = true
    timer?.cancel()
  })
}
