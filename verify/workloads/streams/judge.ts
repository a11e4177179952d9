/** Compares the results that readers of committed records have received with those of the model. */
import type { Results } from "./model.js"
import type { Part, StreamsRunOptions } from "./options.js"

/** All values of each key, in their order. */
export type Received = ReadonlyMap<string, readonly (string | null)[]>

/** Only the last value of a key counts. */
const tables: readonly Part[] = ["counts", "orders", "customers", "addresses"]

/** Returns the differences. Those that are only a lack of results may end by themselves. */
export function differences(part: Part, expected: Results, received: Received, options: StreamsRunOptions): string[] {
  const isExact = options.guarantee === "exactly_once"
  // Without transactions, nothing keeps a former owner of a task from writing to its changelogs.
  if (!isExact && options.hasZombies && part !== "copies") return []
  return [...new Set([...expected.keys(), ...received.keys()])].flatMap((key) => {
    const wanted = expected.get(key) ?? null
    const values = received.get(key) ?? []
    const isRight = isExact ? isExactly(part, wanted, values, options) : isAtLeast(part, key, wanted, values)
    return isRight ? [] : `${part} ${key}: expected ${wanted}, received ${JSON.stringify(values)}`
  })
}

type Values = readonly (string | null)[]

function isExactly(part: Part, wanted: string | null, values: Values, { cacheBytes }: StreamsRunOptions): boolean {
  if ((values.at(-1) ?? null) !== wanted) return false
  if (!tables.includes(part)) return values.length === 1
  if (part !== "counts") return true
  return values.every((count, at) =>
    cacheBytes === 0 ? Number(count) === at + 1 : Number(count) > Number(values[at - 1] ?? 0),
  )
}

function isAtLeast(part: Part, key: string, wanted: string | null, values: Values): boolean {
  // A repeated update of a table can be subtracted twice.
  if (part === "customers" || key === "all") return true
  if (part === "orders" || part === "addresses") return (values.at(-1) ?? null) === wanted
  if (wanted === null) return true
  if (part === "counts") return Number(values.at(-1)) >= Number(wanted)
  if (part !== "windows") return values.includes(wanted)
  return wanted.split(",").every((id) => values.some((ids) => ids?.split(",").includes(id)))
}
