/** Gives the queues of Ottla and BullMQ the same interface. Finished jobs are kept only for their results. */
import { createRequire } from "node:module"
import { join } from "node:path"
import { Client, type QueueConfig } from "../../src/client/index.js"
import { host } from "../systems.js"
import { bullMqHome } from "./redis.js"

/** The names of the queues that have rules. */
export const [uniqueName, prioritiesName, resultsName] = ["unique", "priorities", "results"]

export interface Job {
  readonly value: string
  readonly delayMs?: number
  /** In the queues `uniqueName` and `resultsName`, where the first job of a key stays. */
  readonly key?: string
  readonly priority?: number
  /** BullMQ has no tenants, and gets the job without it. */
  readonly tenant?: string
}

export interface JobClient {
  create(): Promise<void>
  add(jobs: readonly Job[]): Promise<unknown>
  work(concurrency: number, handle: (value: string) => unknown): void
  stateOf(key: string): Promise<string>
  /** Resolves when the server has stored the results of the handled jobs. */
  close(): Promise<void>
}

const rules: Readonly<Record<string, Partial<QueueConfig<string>>>> = {
  [uniqueName]: { unique: "first" },
  [prioritiesName]: { priorities: true },
  [resultsName]: { unique: "first", results: true },
}

function ottla(port: number, name: string): JobClient {
  const client = new Client({ bootstrap: `${host}:${port}` })
  const producer = client.producer()
  return {
    async create() {
      const [created] = await client.admin().createTopics([{ name, partitions: 1 }])
      if (created!.error !== undefined) throw created!.error
    },
    add: (jobs) => producer.sendAll(jobs.map(({ delayMs, ...job }) => ({ topic: name, delay: delayMs, ...job }))),
    work: (concurrency, handle) =>
      void client
        .queue({ group: name, topics: [name], from: "earliest", ...rules[name] })
        .run(({ value }) => handle(`${value}`), { concurrency }),
    stateOf: (key) => client.job({ group: name, topic: name, key }).state(),
    close: () => client.close(),
  }
}

function bullMq(port: number, name: string): JobClient {
  const { Queue, Worker } = createRequire(join(bullMqHome, "package.json"))("bullmq")
  const connection = { host, port }
  const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: name !== resultsName } })
  let worker: { close(): Promise<void> } | undefined
  return {
    create: () => queue.waitUntilReady(),
    add: (jobs) =>
      queue.addBulk(
        jobs.map(({ key, value, delayMs, priority }) => ({
          name: "j",
          data: value,
          opts: { jobId: key, delay: delayMs, priority },
        })),
      ),
    work(concurrency, handle) {
      worker = new Worker(name, async ({ data }: { data: string }) => handle(data), { connection, concurrency })
    },
    stateOf: (key) => queue.getJobState(key),
    async close() {
      await worker?.close()
      await queue.close()
    },
  }
}

export const jobClients = { ottla, bullMq }
export type JobSystem = keyof typeof jobClients
