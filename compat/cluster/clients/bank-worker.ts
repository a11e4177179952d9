/**
 * Books each order of one topic as a debit and a credit in another topic, exactly once, in its own process.
 *
 * Some transactions are aborted after their entries were sent.
 */
import { Client } from "../../../src/client/index.js"
import { type Entry, entriesOf } from "../bank-entries.js"
import { sayError, sayReady } from "../client-lines.js"
import { silenceNoticedMs } from "./ottla-settings.js"

const [name, bootstrap, orders, entries, partitions] = process.argv.slice(2) as [string, string, string, string, string]
/** One of this number of batches fails. */
const failingBatches = 40
const againMs = 200

const ending = new AbortController()
process.once("SIGTERM", () => ending.abort())
const client = new Client({ bootstrap, clientId: name, requestTimeout: silenceNoticedMs, retryBackoff: 50 })

async function book(): Promise<void> {
  const consumer = client.consumer({
    ...{ group: entries, topics: [orders], from: "earliest", autoCommit: false },
    ...{ sessionTimeout: 6_000, heartbeatInterval: 500 },
  })
  const producer = client.producer({ transactionalId: name })
  try {
    const messageOf = ({ account, ...rest }: Entry) => ({
      ...{ topic: entries, partition: account % Number(partitions), key: `${account}` },
      value: JSON.stringify({ account, ...rest }),
    })
    await producer.process(
      consumer,
      async (records, transaction) => {
        await transaction.sendAll(
          records.flatMap(({ partition, offset }) => entriesOf(partition, offset).map(messageOf)),
        )
        if (Math.random() < 1 / failingBatches) throw new Error("this batch is not booked")
      },
      { commitInterval: 20, signal: ending.signal },
    )
  } finally {
    await Promise.allSettled([producer.close(), consumer.close()])
  }
}

sayReady()
while (!ending.signal.aborted) {
  try {
    await book()
  } catch (error) {
    sayError(String(error))
    await new Promise((resolve) => setTimeout(resolve, againMs))
  }
}
await client.close()
process.exit(0)
