/** Reads `differences.txt`, which describes its own format, and compares it with the results of a run. */

const kinds = ["corrected", "internal", "reworded", "disputed", "timed", "open"] as const

export interface Difference {
  readonly kind: (typeof kinds)[number]
  readonly reason: string
  /** A release, a file and the name of a test, as `testId` writes them. */
  readonly id: string
}

/** What has become of internal exports that the tests of releases import. */
export interface FormerNames {
  /** The current name for each former one. */
  readonly renamed: ReadonlyMap<string, string>
  /** Functions that were removed because they had nothing left to do. */
  readonly needless: ReadonlySet<string>
}

export interface Differences extends FormerNames {
  readonly tests: readonly Difference[]
}

export interface TestResult {
  readonly id: string
  readonly failure?: string | undefined
}

export interface Verdict {
  /** The counts, and a line for each open break. */
  readonly summary: string
  readonly problems: readonly string[]
}

export const testId = (release: string, file: string, name: string): string => `${release} ${file}: ${name.trim()}`

/** Errors: throws for a line that has no known form, or a test without a reason. */
export function parseDifferences(text: string): Differences {
  const tests: Difference[] = []
  const renamed = new Map<string, string>()
  const needless = new Set<string>()
  let heading: Omit<Difference, "id"> | undefined
  for (const [index, line] of text.split("\n").entries()) {
    const kind = kinds.find((each) => line.startsWith(`${each}: `))
    const names = /^renamed: (\w+) -> (\w+)$/.exec(line)
    if (line.trim() === "") heading = undefined
    else if (line.startsWith("#")) continue
    else if (kind !== undefined) heading = { kind, reason: line.slice(kind.length + 2) }
    else if (names !== null) renamed.set(names[1]!, names[2]!)
    else if (/^needless: \w+$/.test(line)) needless.add(line.slice("needless: ".length))
    else if (heading !== undefined && /^[0-9a-f]{7} \S+: ./.test(line)) tests.push({ ...heading, id: line.trim() })
    else throw new Error(`differences.txt:${index + 1}: expected a reason, or a test below a reason`)
  }
  return { tests, renamed, needless }
}

/**
 * `listed` has the differences of the files that have run. Each of them must fail, and no other test. A timed one must
 * only exist.
 */
export function judge(results: readonly TestResult[], listed: readonly Difference[]): Verdict {
  const failed = results.filter(({ failure }) => failure !== undefined)
  const entryOf = ({ id }: TestResult): Difference | undefined => listed.find((each) => each.id === id)
  const known = failed.flatMap((result) => entryOf(result) ?? [])
  const open = known.filter(({ kind }) => kind === "open")
  const unknown = failed.filter((result) => entryOf(result) === undefined)
  const stale = listed.filter((each) =>
    each.kind === "timed" ? !results.some(({ id }) => id === each.id) : !known.includes(each),
  )
  const counts = [
    `${results.length} run`,
    `${results.length - failed.length} passed`,
    `${known.length - open.length} accepted`,
    ...(open.length > 0 ? [`${open.length} open`] : []),
    ...(unknown.length > 0 ? [`${unknown.length} failed`] : []),
  ]
  return {
    summary: [counts.join(", "), ...open.map(({ id, reason }) => `OPEN BREAK ${id}\n  ${reason}`)].join("\n"),
    problems: [
      ...unknown.map(({ id, failure }) => `it fails, and differences.txt does not list it:\n${id}\n${failure}`),
      ...stale.map(({ id }) => `it does not fail, so remove it from differences.txt:\n${id}`),
    ],
  }
}
