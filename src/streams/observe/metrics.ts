/** Takes the metrics of a thread as plain data, and adds up those of the threads of a process. */
import type { Timer } from "../../core/env/env.js"
import type { DropReason } from "../engine/counts.js"
import type { Plan } from "../plan/plan.js"
import type { StreamsState } from "../runtime/options.js"
import type { StreamThread } from "../runtime/thread.js"
import type { RestoreProgress } from "../state/contract.js"

export interface OperatorMetrics {
  readonly received: number
  readonly sent: number
  /** Received records per second, in the last 5 to 10 seconds. */
  readonly rate: number
  readonly dropped: Readonly<Partial<Record<DropReason, number>>>
  /** The clock minus the time of the last received record. Undefined: there was none. */
  readonly lagMs: number | undefined
  /** For windows: the largest distance by which a record was older than an earlier one. */
  readonly latenessMsMax: number
}

export interface TaskMetrics {
  /** Sub-topology and partition, such as "1_0". */
  readonly task: string
  readonly thread: number
  readonly state: "running" | "restoring" | "standby"
  /** Records that are not processed yet, by topic. A topic whose end is not known yet is missing. */
  readonly lag: Readonly<Record<string, number>>
  /** Undefined: the task does not run, or has had no record. */
  readonly streamTime: number | undefined
  readonly restore: RestoreProgress
}

export interface ThreadMetrics {
  readonly operators: Readonly<Record<string, OperatorMetrics>>
  readonly tasks: readonly TaskMetrics[]
  /** Offsets of the topics of global tables that are not read yet. */
  readonly globalLag: number
  readonly stores: { readonly memoryBytes: number; readonly diskBytes: number; readonly uncommittedBytes: number }
  readonly commits: { readonly succeeded: number; readonly failed: number; readonly totalMs: number }
}

/** Counts start with the process, and include work that was repeated after a failure. */
export interface StreamsMetrics extends ThreadMetrics {
  readonly applicationId: string
  readonly state: StreamsState
}

const sampleMs = 5_000

interface Sample {
  readonly atMs: number
  readonly received: ReadonlyMap<string, number>
}

export class Meter {
  /** Records enter the topology at these operators, so the engine counts them only as sent. */
  readonly #sources: ReadonlySet<string>
  #samples: Sample[] = []
  #diskBytes = 0
  #timer: Timer | undefined

  constructor(
    private readonly thread: StreamThread,
    private readonly index: number,
    plan: Plan,
  ) {
    this.#sources = new Set(
      plan.subtopologies.flatMap(({ nodes }) => nodes.flatMap((node) => (node.source ? node.name : []))),
    )
  }

  start(): void {
    const { env, counts, parts } = this.thread
    const received = new Map([...counts.keys()].map((name) => [name, this.#received(name)]))
    this.#samples = [...this.#samples.slice(-1), { atMs: env.clock.monotonicMs(), received }]
    this.#timer = env.timers.after(sampleMs, () => this.start())
    void parts?.local.diskBytes().then((bytes) => (this.#diskBytes = bytes))
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #received(name: string): number {
    const { received, sent, dropped } = this.thread.counts.get(name)!
    return this.#sources.has(name) ? Math.max(received, sent + sum([...dropped.values()])) : received
  }

  take(): ThreadMetrics {
    const { env, counts, tasks, parts, commits } = this.thread
    const [oldest] = this.#samples
    const seconds = Math.max(1, env.clock.monotonicMs() - (oldest?.atMs ?? 0)) / 1000
    const operators = [...counts].map(([name, { sent, dropped, lastTimestamp, latenessMsMax }]) => {
      const received = this.#received(name)
      const rate = (received - (oldest?.received.get(name) ?? 0)) / seconds
      const lagMs = lastTimestamp < 0 ? undefined : Math.max(0, env.clock.wallMs() - lastTimestamp)
      return [name, { received, sent, rate, dropped: Object.fromEntries(dropped), lagMs, latenessMsMax }] as const
    })
    const present = tasks?.all.filter(({ role }) => role !== "leaving") ?? []
    const { memoryBytes = 0, uncommittedBytes = 0, globalProgress } = parts?.local ?? {}
    return {
      operators: Object.fromEntries(operators),
      tasks: present.map(({ name, role, task, lag, state }) => ({
        ...{ task: name, thread: this.index },
        state: role === "standby" ? "standby" : task === undefined ? "restoring" : "running",
        lag: Object.fromEntries([...lag].flatMap(([topic, count]) => (count === undefined ? [] : [[topic, count]]))),
        streamTime: task === undefined || task.streamTime < 0 ? undefined : task.streamTime,
        restore: state.progress,
      })),
      globalLag: globalProgress?.lag ?? 0,
      stores: { memoryBytes, diskBytes: this.#diskBytes, uncommittedBytes },
      commits: { ...commits },
    }
  }
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)

function sums<T extends Readonly<Partial<Record<string, number>>>>(all: readonly T[]): T {
  const names = new Set(all.flatMap((each) => Object.keys(each)))
  return Object.fromEntries([...names].map((name) => [name, sum(all.map((each) => each[name] ?? 0))])) as T
}

export function addUp(threads: readonly ThreadMetrics[]): ThreadMetrics {
  const byName = new Map<string, OperatorMetrics[]>()
  for (const [name, each] of threads.flatMap(({ operators }) => Object.entries(operators)))
    byName.set(name, [...(byName.get(name) ?? []), each])
  const operators = [...byName].map(([name, all]): [string, OperatorMetrics] => {
    const lags = all.flatMap(({ lagMs }) => lagMs ?? [])
    return [
      name,
      {
        ...sums(all.map(({ received, sent, rate }) => ({ received, sent, rate }))),
        dropped: sums(all.map(({ dropped }) => dropped)),
        // The largest one would grow for ever after a thread has lost the tasks of this operator.
        lagMs: lags.length === 0 ? undefined : Math.min(...lags),
        latenessMsMax: Math.max(...all.map(({ latenessMsMax }) => latenessMsMax)),
      },
    ]
  })
  return {
    operators: Object.fromEntries(operators),
    tasks: threads.flatMap(({ tasks }) => tasks),
    globalLag: Math.max(...threads.map(({ globalLag }) => globalLag)),
    stores: sums(threads.map(({ stores }) => stores)),
    commits: sums(threads.map(({ commits }) => commits)),
  }
}
