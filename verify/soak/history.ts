/** Reads and writes the results of the jobs of `npm run soak`, and decides from them which job is next. */

export interface Entry {
  /** In ISO format. */
  readonly time: string
  readonly job: string
  readonly commit: string
  readonly seed: number
  /** "unfinished": the time of the call ended first. "found": failed seeds of this block have their own entries. */
  readonly result: "passed" | "failed" | "unfinished" | "found"
  /** Only for a block of the simulation. */
  readonly block?: { readonly seeds: number; readonly seconds: number }
}

export interface Turn {
  readonly job: string
  /** The seed of a failure that is repeated. Undefined: the job gets a new one. */
  readonly seed: number | undefined
}

/** A failed seed of the simulation is the job `simulation/WORKLOAD`. */
export const searchOf = ({ job }: Pick<Entry, "job">): string => job.split("/")[0]!

export const lineOf = ({ time, job, commit, seed, result, block }: Entry): string =>
  `${[time, job, commit, seed, result, ...(block ? [block.seeds, block.seconds] : [])].join("\t")}\n`

export function parseHistory(text: string): Entry[] {
  const lines = text.split(/\r?\n/).filter((line) => line !== "" && !line.startsWith("#"))
  return lines.map((line) => {
    const [time = "", job = "", commit = "", seed, result, seeds, seconds] = line.split("\t")
    if (result !== "passed" && result !== "failed" && result !== "unfinished" && result !== "found")
      throw new Error(`a line of the results must have time, job, commit, seed and result, separated by tabs: ${line}`)
    const block = seeds === undefined ? {} : { block: { seeds: Number(seeds), seconds: Number(seconds) } }
    return { time, job, commit, seed: Number(seed), result, ...block }
  })
}

/** Returns the failures whose job has not passed with the same seed since. Another seed proves nothing about them. */
export function openFailures(history: readonly Entry[]): Entry[] {
  const open = new Map<string, Entry>()
  for (const entry of history) {
    const key = `${entry.job} ${entry.seed}`
    if (entry.result === "passed") open.delete(key)
    else if (entry.result === "failed" || open.has(key)) open.set(key, entry)
  }
  return [...open.values()]
}

/** Returns the jobs that have not passed on a commit that counts. */
export const notPassed = (
  jobs: readonly string[],
  history: readonly Entry[],
  counts: (commit: string, job: string) => boolean,
): string[] =>
  jobs.filter(
    (name) => !history.some(({ job, result, commit }) => job === name && result === "passed" && counts(commit, job)),
  )

/** Returns a failure that was not tried on this commit yet, or else the job that has waited longest. */
export function nextTurn(jobs: readonly string[], history: readonly Entry[], commit: string): Turn {
  const failure = openFailures(history).find((entry) => entry.commit !== commit && jobs.includes(searchOf(entry)))
  if (failure !== undefined) return { job: failure.job, seed: failure.seed }
  const lastRuns = new Map(history.map(({ job }, index) => [job, index]))
  const lastRun = (job: string): number => lastRuns.get(job) ?? -1
  return { job: jobs.reduce((oldest, job) => (lastRun(job) < lastRun(oldest) ? job : oldest)), seed: undefined }
}

export interface Searched {
  readonly seeds: number
  readonly failedSeeds: number
  readonly seconds: number
  /** Of the finished blocks after the last fix. An unfinished block may have a seed that hangs. */
  readonly lateSeconds: number
}

export function searchedIn(history: readonly Entry[], hasAllFixes: (commit: string) => boolean): Searched {
  const own = history.filter((entry) => searchOf(entry) === "simulation")
  const sum = (entries: readonly Entry[], of: "seeds" | "seconds"): number =>
    entries.reduce((total, { block }) => total + (block?.[of] ?? 0), 0)
  return {
    seeds: sum(own, "seeds"),
    failedSeeds: new Set(own.filter(({ result }) => result === "failed").map(({ job, seed }) => `${job} ${seed}`)).size,
    seconds: sum(own, "seconds"),
    lateSeconds: sum(
      own.filter(({ commit, result }) => (result === "passed" || result === "found") && hasAllFixes(commit)),
      "seconds",
    ),
  }
}
