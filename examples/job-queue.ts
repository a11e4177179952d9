/**
 * A job queue: any number of workers make the invoices of one partition, and check each payment five minutes later.
 *
 * A job that fails is tried again, and is then stored in the topic "billing.dead-letters".
 */
import { type Client, json, string, topic } from "ottla/client"

export interface Job {
  readonly kind: "invoice" | "check"
  readonly order: number
}

export const jobs = topic("billing-jobs", { key: string, value: json<Job>() })

/** Runs until `signal` aborts or the client is closed. A job can run twice, so `perform` must tolerate that. */
export async function work(client: Client, perform: (job: Job) => Promise<void>, signal?: AbortSignal): Promise<void> {
  await using producer = client.producer()
  await using queue = client.queue({ group: "billing", topics: [jobs] })
  await queue.run(
    async ({ value: job }) => {
      if (job === null) return
      await perform(job)
      if (job.kind === "invoice") await jobs.send(producer, { value: { ...job, kind: "check" }, delay: "5m" })
    },
    { concurrency: 32, retry: { attempts: 3, delay: "500ms" }, signal },
  )
}
