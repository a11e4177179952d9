/** Chooses the length of a series of seeds or cases in a test. */

/** `npm test` uses the first value. `npm test -- --long`, a part of `npm run check -- full`, uses the second. */
export const byTier = <T>(usual: T, long: T): T => (process.env.OTTLA_TEST_LONG === "1" ? long : usual)
