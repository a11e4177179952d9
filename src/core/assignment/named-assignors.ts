/** Finds the assignors of the broker by their names. */
import type { Assignor } from "./assignor.js"
import { assignRange } from "./range.js"
import { assignUniform } from "./uniform.js"

const assignors: ReadonlyMap<string, Assignor> = new Map([
  ["uniform", assignUniform],
  ["range", assignRange],
])

export const assignorNamed = (name: string): Assignor | undefined => assignors.get(name)
