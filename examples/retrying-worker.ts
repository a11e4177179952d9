/**
 * A worker with retries: sends mails, tries again with growing delays, and stores those that still fail in a
 * dead-letter topic. `redrive` sends them back after the problem is fixed.
 *
 * The recipient is the key. A mail that fails delays the later mails to its recipient, and no others.
 *
 * A dead letter that is sent back arrives after newer mails. Work that must stay in order, such as changes to a
 * database, needs `attempts: Infinity` and no dead-letter topic.
 */
import { type Client, json, string, topic } from "ottla/client"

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
  await using consumer = client.consumer({
    group: "mailer",
    groupProtocol: "consumer",
    topics: [mails],
    from: "earliest",
  })
  await consumer.run(
    async ({ value }) => {
      if (value !== null) await deliver(value)
    },
    {
      order: "key",
      // A record that is not JSON becomes a dead letter without a retry.
      retry: { attempts: 4, delay: "50ms" },
      deadLetterTopic,
      signal,
    },
  )
}

/** Sends the dead letters back that were not sent back before. Resolves with their number. */
export async function redrive(client: Client): Promise<number> {
  await using producer = client.producer()
  await using consumer = client.consumer({
    group: "mailer-redrive",
    groupProtocol: "consumer",
    topics: [deadLetterTopic],
    until: "latest",
  })
  let count = 0
  await consumer.run(async ({ key, value, headers }) => {
    await producer.send({ topic: mails.name, key, value, headers })
    count += 1
  })
  return count
}
