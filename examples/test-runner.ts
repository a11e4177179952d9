/**
 * Exports the `test` function of the runner that is in use, so that the same test files run under node:test, vitest and
 * jest. In your own project, import `test` from your runner.
 */
import { test as nodeTest } from "node:test"

type Test = (name: string, run: () => Promise<void>) => unknown

export const test: Test = (globalThis as { test?: Test }).test ?? nodeTest
