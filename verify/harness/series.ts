/**
 * Chooses how many seeds, rows and tests of a file run. `npm test -- --long` runs all of them.
 */

/** `if (isLong) test(...)` leaves a test to the long series. */
export const isLong: boolean = process.env.OTTLA_TEST_LONG === "1"

export const byTier = <T>(usual: T, long: T): T => (isLong ? long : usual)

/** The usual run has the first row, and then each `step`-th. */
export const everyNth = <Row>(step: number, rows: readonly Row[]): Row[] =>
  rows.filter((_, index) => isLong || index % step === 0)

/** For nested loops: `const isSampled = sampler(5)`, and `if (isSampled()) test(...)` in the innermost one. */
export function sampler(step: number): () => boolean {
  let index = 0
  return () => isLong || index++ % step === 0
}
