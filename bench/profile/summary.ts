/** Describes the profile of a row as text: the CPU time of each category, the waiting time, and the top functions. */
import { type Category, categories, categoryOf } from "./categories.js"
import { addTo, type RowProfile, type Stack } from "./stacks.js"

const functionsShown = 30
const othersShown = 4
const nameCharactersMax = 70

/** The sums over all measured phases of a row. */
export interface Totals {
  seconds: number
  /** 0: the row has no figures per GB. */
  bytes: number
  /** The time of the phases, counted once for each broker that ran through a whole phase. */
  brokerSeconds: number
  /** How long the main threads of these brokers ran, and how long they were ready but had no core. */
  runningSeconds: number
  runnableSeconds: number
}

export function secondsByCategory(stacks: readonly Stack[]): Map<Category, number> {
  const sums = new Map<Category, number>(categories.map((category) => [category, 0]))
  for (const { frames, seconds } of stacks) addTo(sums, categoryOf(frames), seconds)
  return sums
}

/** The own time of each function, summed over its callers. The largest comes first. */
export function topFunctions(stacks: readonly Stack[]): [name: string, seconds: number][] {
  const sums = new Map<string, number>()
  for (const { frames, seconds } of stacks) addTo(sums, `${frames[0]?.name} (${categoryOf(frames)})`, seconds)
  return largestFirst(sums)
}

/** Shortens a long name of a function, and keeps the category after it. */
function shortened(text: string): string {
  const end = Math.max(...categories.map((category) => text.lastIndexOf(` (${category})`)))
  return end <= nameCharactersMax ? text : `${text.slice(0, nameCharactersMax)}...${text.slice(end)}`
}

const largestFirst = (sums: ReadonlyMap<string, number>): [string, number][] => [...sums].sort((a, b) => b[1] - a[1])
const sumOf = (stacks: readonly Stack[]): number => stacks.reduce((sum, { seconds }) => sum + seconds, 0)
const columns = (numbers: readonly string[], name: string): string =>
  `${numbers.map((text) => text.padStart(9)).join("")}  ${name}`

export function summary(profile: RowProfile, totals: Totals): string {
  const { stacks } = profile
  const { bytes, brokerSeconds, runningSeconds, runnableSeconds } = totals
  const cpu = sumOf(stacks)
  const line = (name: string, seconds: number, whole = cpu): string =>
    columns(
      [
        seconds.toFixed(3),
        whole > 0 ? `${((100 * seconds) / whole).toFixed(1)} %` : "-",
        ...(bytes > 0 ? [(seconds / (bytes / 1e9)).toFixed(3)] : []),
      ],
      name,
    )
  const section = (title: string, perGb: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : [columns(["seconds", "share", ...(bytes > 0 ? [perGb] : [])], title), ...lines, ""]
  // Without V8's figure, the main thread counts as waiting whenever it sleeps, also in a system call that blocks.
  const waiting =
    profile.waitingSeconds ?? (brokerSeconds > 0 ? brokerSeconds - runningSeconds - runnableSeconds : undefined)
  const mainThread: [string, number | undefined][] = [
    ["waiting: the event loop is idle", waiting],
    ["ready, but no core is free", brokerSeconds > 0 ? runnableSeconds : undefined],
    ["running", brokerSeconds > 0 ? runningSeconds : undefined],
  ]
  return [
    ...section("CPU of the brokers", "CPU-s/GB", [
      ...[...secondsByCategory(stacks)].map(([category, seconds]) => line(category, seconds)),
      line("all", cpu),
      line("of it, in the main threads", sumOf(stacks.filter(({ isMainThread }) => isMainThread))),
    ]),
    ...section(
      "main threads, as a share of the elapsed time",
      "s/GB",
      mainThread.flatMap(([name, seconds]) => (seconds === undefined ? [] : line(name, seconds, brokerSeconds))),
    ),
    ...section(
      "CPU of other programs, as a share of one core",
      "CPU-s/GB",
      largestFirst(profile.others)
        .slice(0, othersShown)
        .map(([name, seconds]) => line(name, seconds, totals.seconds)),
    ),
    ...section(
      "functions by their own time",
      "CPU-s/GB",
      topFunctions(stacks)
        .slice(0, functionsShown)
        .map(([name, seconds]) => line(shortened(name), seconds)),
    ),
  ].join("\n")
}
