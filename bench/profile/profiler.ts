/**
 * `npm run bench -- --profile`: shows where Ottla's brokers spend their time in the measured phases of each row.
 *
 * A recorder runs during a whole group, and only the samples of measured phases are kept (see `measure.ts`). Recording
 * slows the brokers down, so the figures of such a run are not stored.
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { join, relative } from "node:path"
import { childCommands, type ThreadTimes, threadTimes } from "../../verify/harness/machine.js"
import type { PhaseListener } from "../measure.js"
import { flameGraph } from "./flame-graph.js"
import { perfRecorder } from "./perf.js"
import { type Recorder, RowProfile } from "./stacks.js"
import { summary, type Totals } from "./summary.js"
import { v8Recorder } from "./v8.js"

/** Brokers can start and end during a phase. */
const lookForBrokersEveryMs = 200
/** About 1,000 samples of a busy thread. */
const reliableSecondsMin = 1

interface Recorded {
  readonly profile: RowProfile
  readonly totals: Totals
  /** Start and end of each phase, in seconds of the monotonic clock. */
  readonly phases: [from: number, to: number][]
}

const nowSeconds = (): number => Number(process.hrtime.bigint()) / 1e9

export class Profiler {
  readonly #rows = new Map<string, Recorded>()
  readonly #brokerPids = new Set<number>()

  private constructor(
    readonly recorder: Recorder,
    private readonly folder: string,
    private readonly selected: ReadonlySet<string>,
  ) {}

  /** The flame graphs of the `selected` rows are written into `folder`. */
  static async open(folder: string, selected: ReadonlySet<string>): Promise<Profiler> {
    mkdirSync(folder, { recursive: true })
    const perf = await perfRecorder(folder)
    return new Profiler("missing" in perf ? v8Recorder(folder, perf.missing) : perf, folder, selected)
  }

  readonly onPhase: PhaseListener = ({ row, bytes = 0 }) => {
    if (!this.selected.has(row)) return () => {}
    const { totals, phases } = this.#recorded(row)
    const before = this.#findBrokers()
    const from = nowSeconds()
    return () => {
      const to = nowSeconds()
      phases.push([from, to])
      totals.seconds += to - from
      totals.bytes += bytes
      for (const [pid, after] of this.#findBrokers()) {
        const first = before.get(pid)
        if (first === undefined || after === undefined) continue
        totals.brokerSeconds += to - from
        totals.runningSeconds += after.runningSeconds - first.runningSeconds
        totals.runnableSeconds += after.runnableSeconds - first.runnableSeconds
      }
    }
  }

  /** Runs the work of one group, which ends its brokers. Resolves with the text for all rows of the group. */
  async record(work: () => Promise<void>): Promise<string> {
    this.#rows.clear()
    this.#brokerPids.clear()
    await this.recorder.start()
    const looking = setInterval(() => this.#findBrokers(), lookForBrokersEveryMs)
    await work().finally(() => clearInterval(looking))
    const rows = [...this.#rows.values()]
    const profileAt = (time: number) =>
      rows.find(({ phases }) => phases.some(([from, to]) => from <= time && time < to))?.profile
    await this.recorder.finish(profileAt, this.#brokerPids)
    return [...this.#rows].map(([row, recorded]) => this.#report(row, recorded)).join("\n")
  }

  #report(row: string, { profile, totals }: Recorded): string {
    const title = `Profile of ${row}: ${totals.seconds.toFixed(1)} s, recorded with ${this.recorder.description}.`
    if (profile.stacks.length === 0) return `${title}\nThere are no samples of a broker.\n`
    const path = join(this.folder, row.replaceAll("/", "-"))
    const warning = totals.seconds < reliableSecondsMin ? " That is too short for reliable shares." : ""
    const text = `${title}${warning}\nFlame graph: ${relative(process.cwd(), path)}.html\n\n${summary(profile, totals)}`
    writeFileSync(`${path}.html`, flameGraph(row, profile.stacks))
    writeFileSync(`${path}.txt`, text)
    return text
  }

  #recorded(row: string): Recorded {
    const totals = { seconds: 0, bytes: 0, brokerSeconds: 0, runningSeconds: 0, runnableSeconds: 0 }
    if (!this.#rows.has(row)) this.#rows.set(row, { profile: new RowProfile(), totals, phases: [] })
    return this.#rows.get(row)!
  }

  /** Remembers the brokers that run now, and returns the times of their main threads. */
  #findBrokers(): Map<number, ThreadTimes | undefined> {
    const pids = [...childCommands()].filter(([, words]) => words.some((word) => word.endsWith("/ottla.js")))
    for (const [pid] of pids) this.#brokerPids.add(pid)
    return new Map(pids.map(([pid]) => [pid, threadTimes(pid)]))
  }
}
