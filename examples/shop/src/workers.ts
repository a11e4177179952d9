/** Confirms each order with a consumer, and reminds its customer later with a queue. */
import type { Client, Duration } from "ottla/client"
import { orders, reminders } from "./topics.js"

export interface WorkerOptions {
  sendMail(mail: { to: string; subject: string }): Promise<void>
  reminderDelay: Duration
}

export function createWorkers(client: Client, { sendMail, reminderDelay }: WorkerOptions) {
  const producer = client.producer()
  const consumer = client.consumer({ group: "confirmations", topics: [orders], from: "earliest" })
  const queue = client.queue({ group: "reminders", topics: [reminders], from: "earliest" })

  const confirm = () =>
    consumer.run(
      async ({ key, value: order }) => {
        if (order === null) return
        await sendMail({ to: order.email, subject: `We have your order ${order.id}` })
        await reminders.send(producer, { key, value: order, delay: reminderDelay })
      },
      // One mail does not depend on another. Work that must stay in order needs endless retries instead.
      { retry: { attempts: 4, delay: "1s" }, deadLetterTopic: "confirmations.dead-letters" },
    )

  // A queue has retries and dead letters by default.
  const remind = () =>
    queue.run(async ({ value: order }) => {
      if (order !== null) await sendMail({ to: order.email, subject: `Please rate your order ${order.id}` })
    })

  return { consumer, queue, run: () => Promise.all([confirm(), remind()]) }
}
