/**
 * A worker that was written for kafkajs, and a deployment that replaces its instances one at a time.
 *
 * The worker is the same with both libraries. Old and new instances share the group, so the invoices are processed
 * during the whole deployment, and it can be rolled back in the same way.
 */
import type { Consumer, Kafka } from "kafkajs-original"

/** A `Kafka` object of either library. */
export type Library = Pick<Kafka, "consumer">
export type SendInvoice = (invoice: string) => Promise<void>

/** Resolves when the worker has joined its group. */
export async function startWorker(kafka: Library, send: SendInvoice): Promise<Consumer> {
  // Members learn about a rebalance from a heartbeat, and kafkajs sends none while it waits for messages.
  const consumer = kafka.consumer({ groupId: "mailer", heartbeatInterval: 100, maxWaitTimeInMs: 100 })
  await consumer.connect()
  await consumer.subscribe({ topics: ["invoices"], fromBeginning: true })
  await consumer.run({ eachMessage: ({ message }) => send(String(message.value)) })
  return consumer
}

/** For each worker, starts a new one and then stops the old one. `check` runs while both are members of the group. */
export async function replaceOneByOne(
  workers: Consumer[],
  start: () => Promise<Consumer>,
  check: () => Promise<void>,
): Promise<void> {
  for (const old of [...workers]) {
    workers.push(await start())
    await check()
    await old.disconnect()
    workers.splice(workers.indexOf(old), 1)
  }
}
