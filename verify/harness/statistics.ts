/** Calculates medians and quantiles of a few samples, which need not be sorted. */

/**
 * The value below which the share `q` of all samples lies, interpolated between two neighbours. Undefined without
 * samples.
 */
export function quantile(samples: ArrayLike<number>, q: number): number | undefined {
  if (samples.length === 0) return undefined
  const sorted = Float64Array.from(samples).sort()
  const at = (sorted.length - 1) * q
  const below = sorted[Math.floor(at)]!
  const above = sorted[Math.ceil(at)]!
  return below + (above - below) * (at - Math.floor(at))
}

export const median = (samples: readonly number[]): number | undefined => quantile(samples, 0.5)
