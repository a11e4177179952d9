/**
 * Lists the mutants that the simulation finds rarely or never, by the test file that finds them.
 *
 * Their faults show only after a certain order of several events, which a test can arrange.
 */
export const foundByTests: Readonly<Record<string, readonly string[]>> = {}
