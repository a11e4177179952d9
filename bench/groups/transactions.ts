/**
 * Measures transactions: commits of single records, copying with exactly-once, and reading committed records.
 *
 * All loads use the client of Ottla. Apache Kafka does not sync, Ottla does.
 */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"
import { coordinatorPartition } from "../../src/core/base/coordinator-key.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { describeTransactions } from "../../src/core/protocol/messages/describe-transactions.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { type Context, alternate, onFreshServer } from "../context.js"
import { residentBytes, settleDisk } from "../../verify/harness/machine.js"
import { inPhase } from "../measure.js"
import { runTask, storedId, type TransactionResult, type TransactionTask } from "../transactions/tasks.js"
import { host, type System, withCpu } from "../systems.js"
import { partitions } from "./stream.js"

const describeTransactionsVersion = 0
/** Default of both systems. */
const statePartitions = 50
const loadTimeoutMs = 300_000
const askAgainMs = 5

const recordBytes = 1000
/** 5 % of the transactions. */
const abortedEvery = 20

type Run = (task: TransactionTask) => Promise<TransactionResult>

export async function transactions(context: Context): Promise<void> {
  const { samples, quick } = context
  const run: Run = (task) => runTask(context.processes, task)
  if (context.rows.has("commit-transactions"))
    await alternate(context, "commit-transactions", (system) =>
      onFreshServer(context, system, async (server, client) => {
        await client.createTopic("one", partitions)
        const [warmSeconds, seconds] = quick ? [5, 5] : [10, 10]
        // The load warms the broker itself, and reports nothing until its end.
        let endPhase: (() => void) | undefined
        const warming = setTimeout(() => {
          endPhase = context.onPhase?.({ row: "commit-transactions" })
        }, warmSeconds * 1000)
        const { result, cpu } = await withCpu(server, () =>
          run({ task: "commit", port: server.port, topic: "one", partitions, producers: 16, warmSeconds, seconds }),
        ).finally(() => clearTimeout(warming))
        endPhase?.()
        samples.add("commit-transactions/rate", system.name, result.rate)
        samples.add("commit-transactions/p99", system.name, result.p99Ms)
        const each = cpu === undefined ? undefined : (cpu / result.count) * 1e6
        samples.add("commit-transactions/cpu", system.name, each)
      }),
    )
  if (context.rows.has("load-transactions")) await loadTransactions(context, run)
  if (context.rows.has("exactly-once"))
    await alternate(context, "exactly-once", (system) =>
      onFreshServer(context, system, async (server, client) => {
        const records = quick ? 200_000 : 1_000_000
        for (const topic of ["in", "out", "plain"]) await client.createTopic(topic, partitions)
        const { port } = server
        await context.generator.produce({ port, topic: "in", partitions, records, recordBytes })
        const copy = { task: "copy", port, from: "in", records } as const
        await run({ ...copy, to: "plain", group: "warm", isTransactional: true })
        const { rate } = await inPhase(context, { row: "exactly-once", bytes: records * recordBytes }, () =>
          run({ ...copy, to: "out", group: "exactly-once", isTransactional: true }),
        )
        const plain = await run({ ...copy, to: "plain", group: "plain", isTransactional: false })
        samples.add("exactly-once/rate", system.name, rate)
        samples.add("exactly-once/ratio", system.name, rate / plain.rate)
      }),
    )
  if (context.rows.has("read-committed"))
    await alternate(context, "read-committed", (system) =>
      onFreshServer(context, system, async (server, client) => {
        const { port } = server
        const [count, recordsEach] = [quick ? 200 : 1_000, 1_000]
        await client.createTopic("mixed", partitions)
        const fill = { task: "fill", port, topic: "mixed", partitions, recordBytes, abortedEvery } as const
        await run({ ...fill, transactions: count, recordsEach })
        const all = count * recordsEach
        const read = { task: "read", port, topic: "mixed" } as const
        const uncommitted = { ...read, isolationLevel: "read_uncommitted", records: all } as const
        await run(uncommitted)
        const { rate } = await inPhase(context, { row: "read-committed", bytes: all * recordBytes }, () =>
          run({ ...read, isolationLevel: "read_committed", records: all * (1 - 1 / abortedEvery) }),
        )
        samples.add("read-committed/rate", system.name, rate)
        samples.add("read-committed/ratio", system.name, rate / (await run(uncommitted)).rate)
      }),
    )
}

/** Each system loads the ids that it has stored itself. They are stored once. */
async function loadTransactions(context: Context, run: Run): Promise<void> {
  const ids = context.quick ? 100_000 : 1_000_000
  const directoryOf = (system: System) => join(context.directory, `ids-${system.name}`)
  try {
    await alternate(context, "load-transactions", async (system, index) => {
      const directory = directoryOf(system)
      if (index === 0) {
        context.say(`load-transactions: ${system.title} stores ${ids} transactional ids, once`)
        await system.prepare(directory)
        const server = await system.start(directory)
        await run({ task: "store-ids", port: server.port, ids }).finally(() => server.stop())
        settleDisk()
      }
      const endPhase = context.onPhase?.({ row: "load-transactions" })
      const startedMs = performance.now()
      const server = await system.start(directory)
      try {
        const client = await WireClient.connect({ host, port: server.port })
        await describeOneOfEach(client, ids)
        context.samples.add("load-transactions/time", system.name, performance.now() - startedMs)
        endPhase?.()
        const resident = residentBytes(server.pid)
        const megabytes = resident === undefined ? undefined : resident / 1e6
        context.samples.add("load-transactions/resident", system.name, megabytes)
        client.close()
      } finally {
        await server.stop()
      }
    })
  } finally {
    for (const system of context.systems) rmSync(directoryOf(system), { recursive: true, force: true })
  }
}

/** Describes one transactional id of each partition of `__transaction_state`, until all of them are loaded. */
async function describeOneOfEach(client: WireClient, ids: number): Promise<void> {
  const waiting = new Map<number, string>()
  for (let index = 0; index < ids && waiting.size < statePartitions; index++)
    waiting.set(coordinatorPartition(storedId(index), statePartitions), storedId(index))
  const left = new Set(waiting.values())
  for (const deadlineMs = performance.now() + loadTimeoutMs; left.size > 0; await pause(askAgainMs)) {
    const request = { transactionalIds: [...left] }
    const { transactionStates } = await client.request(describeTransactions, describeTransactionsVersion, request)
    for (const { errorCode, transactionalId } of transactionStates)
      if (errorCode === Errors.NONE) left.delete(transactionalId)
    if (performance.now() > deadlineMs)
      throw new Error(`${left.size} partitions of the transactional ids do not answer`)
  }
}
