/**
 * A worker with retries: sends mails, tries again with growing delays, and stores those that still fail in a
 * dead-letter topic. `redrive` sends them back after the problem is fixed.
 *
 * The recipient is the key. Mails to one recipient stay in order, and a mail that fails delays no other recipient.
 */
import { type Client, CodecError, json, string, topic } from "ottla/client"

export interface Mail {
  readonly to: string
  readonly text: string
}

export const mails = topic("mails", { key: string, value: json<Mail>() })
export const deadLetterTopic = "mails.dead-letters"

/** Runs until `signal` aborts or the client is closed. */
export async function sendMails(
  client: Client,
  deliver: (mail: Mail) => Promise<void>,
  signal?: AbortSignal,
): Promise<void> {
  await using consumer = client.consumer({ groupId: "mailer", topics: [mails.name], from: "earliest" })
  await consumer.run(
    async (record) => {
      const { value } = await mails.decode(record)
      if (value !== null) await deliver(value)
    },
    {
      order: "key",
      // Another attempt does not help if the record is not JSON.
      retry: { attempts: 4, delayMs: 50, when: (error) => !(error instanceof CodecError) },
      deadLetterTopic,
      signal,
    },
  )
}

/** Sends the dead letters back that were not sent back before. Resolves with their number. */
export async function redrive(client: Client): Promise<number> {
  await using producer = client.producer()
  await using consumer = client.consumer({ groupId: "mailer-redrive", topics: [deadLetterTopic], until: "latest" })
  let count = 0
  await consumer.run(async ({ key, value, headers }) => {
    await producer.send({ topic: mails.name, key, value, headers })
    count += 1
  })
  return count
}
