/** Reports all budgets of a node, and watches those of its process: descriptors, memory and heap. */
import { ProducerEntries } from "../../broker/requests/quotas/producer-entries.js"
import type { BudgetSizes } from "../../core/config/budget-sizes.js"
import type { Env, Timer } from "../../core/env/env.js"
import type { Resources } from "../../core/env/resources.js"
import { Budget, type BudgetOptions, mebibytes } from "../../core/observe/budget.js"
import type { Condition } from "../../core/observe/conditions.js"
import type { Samples } from "../../core/observe/exposition.js"
import type { LogManager } from "../../broker/storage/log-manager.js"

export const watchIntervalMs = 5000

const lookForLeaks =
  "look for millions of delayed jobs, and for clients that create many groups, transactional ids or producers"

const ofProcess = (resources: Resources): BudgetOptions[] => [
  {
    name: "file-descriptors",
    kind: "file-descriptors",
    what: "file descriptors",
    remedy: "raise the hard limit of open files (ulimit -n, LimitNOFILE), and restart the node",
    reachedShare: 0.99,
    used: () => resources.used().descriptors ?? 0,
    limit: () => resources.limits.descriptors ?? Infinity,
  },
  {
    name: "memory",
    kind: "memory",
    what: "of memory",
    isBytes: true,
    remedy: `give the process more memory, or ${lookForLeaks}`,
    nearShare: 0.85,
    reachedShare: 0.95,
    used: () => resources.used().memoryBytes ?? 0,
    limit: () => resources.limits.memoryBytes ?? Infinity,
  },
  {
    name: "heap",
    kind: "memory",
    what: "of the heap",
    isBytes: true,
    remedy: `restart the node with a larger NODE_OPTIONS=--max-old-space-size, or ${lookForLeaks}`,
    // From 80 % on, V8 aborts if collections take most of the time.
    nearShare: 0.6,
    reachedShare: 0.8,
    used: () => resources.retainedHeapBytes?.() ?? resources.used().heapBytes ?? 0,
    limit: () => resources.limits.heapBytes ?? Infinity,
  },
]

export class NodeBudgets {
  readonly producerEntries: ProducerEntries
  readonly #all: readonly Budget[]
  readonly #descriptors: Budget | undefined
  #timer: Timer | undefined

  constructor(
    private readonly env: Env,
    private readonly sizes: BudgetSizes,
    private readonly logs: LogManager,
    others: readonly Budget[],
  ) {
    const measured = env.resources ? ofProcess(env.resources).map((options) => new Budget(env, options)) : []
    this.producerEntries = new ProducerEntries(env, logs, sizes.producerEntries)
    this.#descriptors = measured[0]
    this.#all = [...measured, this.producerEntries.budget, ...others]
  }

  start(): void {
    const { resources, log } = this.env
    if (resources !== undefined) log.log("info", "limits and budgets", shown({ ...resources.limits, ...this.sizes }))
    if (resources !== undefined || Number.isFinite(this.sizes.producerEntries)) this.#watchLater()
  }

  stop(): void {
    this.#timer?.cancel()
  }

  conditions(): Condition[] {
    return this.#all.flatMap((budget) => budget.condition() ?? [])
  }

  collect(samples: Samples): void {
    for (const budget of this.#all) budget.collect(samples)
  }

  #watchLater(): void {
    this.#timer = this.env.timers.after(watchIntervalMs, () => {
      for (const budget of this.#all) budget.logChange()
      this.producerEntries.expireEarly()
      this.producerEntries.snapshotAfterExpiry()
      // This thread gets no error when a listener or another thread lacks a descriptor.
      if (this.#descriptors?.condition()?.level === "reached") void this.logs.metadataDirectory.files.closeIdle()
      this.#watchLater()
    })
  }
}

function shown(figures: Readonly<Record<string, number | undefined>>): Record<string, number> {
  const fields: Record<string, number> = {}
  for (const [name, value = Infinity] of Object.entries(figures))
    if (Number.isFinite(value))
      fields[name.replace(/Bytes$/, "MiB")] = name.endsWith("Bytes") ? mebibytes(value) : value
  return fields
}
