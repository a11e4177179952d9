/** Gives the queues of Ottla and BullMQ the same interface. Both keep their defaults, but no finished jobs. */
import { createRequire } from "node:module"
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { host } from "../systems.js"
import { bullMqHome } from "./redis.js"

export const uniqueName = "unique"

export interface Job {
  readonly value: string
  readonly delayMs?: number
  /** Only in the queue `uniqueName`, where the first job of a key stays. */
  readonly key?: string
}

export interface JobClient {
  create(): Promise<void>
  add(jobs: readonly Job[]): Promise<unknown>
  work(concurrency: number, handle: () => void): void
  /** Resolves when the server has stored the results of the handled jobs. */
  close(): Promise<void>
}

function ottla(port: number, name: string): JobClient {
  const client = new Client({ bootstrap: `${host}:${port}` })
  const producer = client.producer()
  return {
    async create() {
      const [created] = await client.admin().createTopics([{ name, partitions: 1 }])
      if (created!.error !== undefined) throw created!.error
    },
    add: (jobs) =>
      producer.sendAll(jobs.map(({ key, value, delayMs }) => ({ topic: name, key, value, delay: delayMs }))),
    work: (concurrency, handle) =>
      void client
        .queue({ group: name, topics: [name], from: "earliest", unique: name === uniqueName ? "first" : undefined })
        .run(handle, { concurrency }),
    close: () => client.close(),
  }
}

function bullMq(port: number, name: string): JobClient {
  const { Queue, Worker } = createRequire(join(bullMqHome, "package.json"))("bullmq")
  const connection = { host, port }
  const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } })
  let worker: { close(): Promise<void> } | undefined
  return {
    create: () => queue.waitUntilReady(),
    add: (jobs) =>
      queue.addBulk(
        jobs.map(({ key, value, delayMs }) => ({ name: "j", data: value, opts: { jobId: key, delay: delayMs } })),
      ),
    work(concurrency, handle) {
      worker = new Worker(name, async () => handle(), { connection, concurrency })
    },
    async close() {
      await worker?.close()
      await queue.close()
    },
  }
}

export const jobClients = { ottla, bullMq }
export type JobSystem = keyof typeof jobClients
