/** Warms a system in steps until its CPU per record is flat, and describes the result. */

/** A fall by less than this share is noise. */
const fallMax = 0.05
/** One step without a fall is often chance. */
const flatSteps = 2

/** `costs`: the CPU per record of each step. Flat: none of the last steps is clearly below all steps before them. */
export function isFlat(costs: readonly number[]): boolean {
  if (costs.length < 2 * flatSteps) return false
  return Math.min(...costs.slice(-flatSteps)) >= Math.min(...costs.slice(0, -flatSteps)) * (1 - fallMax)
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
