/**
 * Decides whether the measures of a process are flat.
 *
 * The first half of a run is the warm-up, in which caches fill and the first state expires. The rule compares the
 * lowest values of the first and the last third of the rest: a leak raises them, and work in progress does not.
 */

/** By how much each measure may grow. */
export const growthMax = { "heap KiB": 512, "external KiB": 512, descriptors: 10, timers: 20, series: 20 } as const
export type Measure = keyof typeof growthMax
export type Sample = Readonly<Record<Measure, number>>
export const measures = Object.keys(growthMax) as Measure[]

export interface Growth {
  readonly from: number
  readonly to: number
  readonly isFlat: boolean
}

/** `values`: of the whole run, at equal intervals. */
export function growthOf(values: readonly number[], allowed: number): Growth {
  const judged = values.slice(Math.floor(values.length / 2))
  const third = Math.floor(judged.length / 3)
  const [from, to] = [Math.min(...judged.slice(0, third)), Math.min(...judged.slice(judged.length - third))]
  // No measure of a running process is 0, so that value shows a broken probe.
  return { from, to, isFlat: to > 0 && to - from <= allowed }
}
