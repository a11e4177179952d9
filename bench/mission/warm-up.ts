/** Warms a system in steps until its CPU per record is flat, and describes the result. */

/** A change by less than this share is noise. */
const changeMax = 0.05
/** Single steps differ by more than that, so several are added up. */
const comparedSteps = 3

const sum = (values: readonly number[]): number => values.reduce((all, each) => all + each, 0)

/** `costs`: the CPU per record of each step. Flat: the last steps cost about as much as those before them. */
export function isFlat(costs: readonly number[]): boolean {
  if (costs.length < 2 * comparedSteps) return false
  const [before, last] = [costs.slice(-2 * comparedSteps, -comparedSteps), costs.slice(-comparedSteps)]
  return Math.abs(sum(last) / sum(before) - 1) <= changeMax
}

export interface WarmUp {
  readonly steps: number
  readonly isFlat: boolean
}

/** `step` runs a load and resolves with its CPU per record. */
export async function warmUp(stepsMax: number, step: () => Promise<number>): Promise<WarmUp> {
  const costs: number[] = []
  while (costs.length < stepsMax && !isFlat(costs)) costs.push(await step())
  return { steps: costs.length, isFlat: isFlat(costs) }
}

export const warmUpText = (title: string, { steps, isFlat }: WarmUp, stepSeconds: number): string =>
  `The CPU per record of ${title} was ${isFlat ? "flat" : "not yet flat"} after ${steps * stepSeconds} s.`
