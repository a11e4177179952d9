/** Confirms each order with a consumer, reminds its customer later with a queue, and sends a daily report. */
import type { Client, Duration } from "ottla/client"
import { addStep, type Store } from "./database.js"
import { orders, reminders, reports } from "./topics.js"

export interface WorkerOptions {
  sendMail(mail: { to: string; subject: string }): Promise<void>
  reminderDelay: Duration
}

export function createWorkers(client: Client, store: Store, { sendMail, reminderDelay }: WorkerOptions) {
  const relay = store.relay()
  const consumer = client.consumer({
    group: "confirmations",
    groupProtocol: "consumer",
    topics: [orders],
    from: "earliest",
  })
  const queue = client.queue({ group: "reminders", topics: [reminders], unique: "last" })
  const daily = client.schedule({ name: "daily-report", cron: "0 6 * * *", topic: reports, value: "owner@example.com" })
  const reporter = client.queue({ group: "reports", topics: [reports] })

  const confirm = () =>
    consumer.run(
      store.once(async ({ value: order }, tx) => {
        if (order === null) return
        const count =
          "INSERT INTO customers VALUES ($1, 1, 0) ON CONFLICT (email) DO UPDATE SET orders = customers.orders + 1"
        await tx.query(count, [order.email])
        await sendMail({ to: order.email, subject: `We have your order ${order.id}` })
        await reminders.send(store.outbox(tx), { key: order.id, value: order, delay: reminderDelay })
        await addStep(store, tx, order.id, "confirmed")
      }),
      // One order does not depend on another. Work that must stay in order needs endless retries instead.
      { retry: { attempts: 4, delay: "1s" }, deadLetterTopic: "confirmations.dead-letters" },
    )

  // A queue has retries and dead letters by default.
  const remind = () =>
    queue.run(
      store.once(async ({ value: order }, tx) => {
        if (order === null) return
        await tx.query("UPDATE customers SET reminders = reminders + 1 WHERE email = $1", [order.email])
        await sendMail({ to: order.email, subject: `Please rate your order ${order.id}` })
        await addStep(store, tx, order.id, "reminded")
      }),
    )

  const report = () =>
    reporter.run(
      store.once(async ({ value: to, timestamp }, tx) => {
        const ofDay = "SELECT id FROM orders WHERE placed_at < $1 AND placed_at >= $1 - interval '24 hours'"
        const { rows } = await tx.query(ofDay, [new Date(timestamp).toISOString()])
        if (to !== null) await sendMail({ to, subject: `Orders of the last day: ${rows.length}` })
      }),
    )

  return {
    parts: [relay, consumer, queue, daily, reporter],
    run: () => Promise.all([relay.run(), confirm(), remind(), daily.run(), report()]),
  }
}
