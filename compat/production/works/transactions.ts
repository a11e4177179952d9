/** A worker books each order as a debit and a credit, in transactions that also commit its offsets. */
import { until } from "../../../verify/harness/until.js"
import { entriesOf } from "../../cluster/bank-entries.js"
import { BankReader } from "../../cluster/bank-reader.js"
import { succeeded } from "../../upgrade/stage.js"
import { numbersBelow, patience, repeat, type Work } from "../work.js"

const user = "bank"
const [orders, entries] = [`${user}-orders`, `${user}-entries`]
const partitions = 2

export const transactions: Work = {
  async start(context) {
    const { site, watch, wrote } = context
    for (const topic of [orders, entries]) await site.createTopic(topic, partitions)
    const client = await site.connect(await site.createUser(user))
    const producer = client.producer()
    const counts = new Array<number>(partitions).fill(0)
    const stop = repeat(context, partitions, async (round, partition) => {
      await producer.send({ topic: orders, partition, value: String(round) })
      counts[partition] = round + 1
      wrote("producer", partition)
    })
    const ending = new AbortController()
    let open: unknown
    const booking = client.producer({ transactionalId: user }).process(
      client.consumer({ group: user, topics: [orders], from: "earliest", autoCommit: false }),
      async (records, transaction) => {
        // A new transaction shows that the end of the last one was acknowledged.
        if (transaction !== open) wrote("worker", 0)
        open = transaction
        const booked = records.flatMap(({ partition, offset }) => entriesOf(partition, offset))
        await transaction.sendAll(
          booked.map((each) => ({ topic: entries, partition: each.account % partitions, value: JSON.stringify(each) })),
        )
        wrote("worker", 0)
      },
      { signal: ending.signal },
    )
    const ended = watch(booking)
    const during = new BankReader(client, entries)
    return {
      progress: () => ({ "booked orders": during.book.booked }),
      stop,
      async judge() {
        const total = counts.reduce((sum, count) => sum + count)
        await until("all orders are booked", () => during.book.booked >= total, patience)
        ending.abort()
        await ended
        const queries = numbersBelow(partitions).map((partition) => ({ topic: entries, partition }))
        const ends = succeeded(await site.admin.listOffsets(queries)).map(({ offset }) => Number(offset))
        const afterwards = new BankReader(client, entries)
        for (const reader of [during, afterwards]) await reader.readTo(ends)
        await client.close()
        const violations = [
          ...during.book.violations("a reader during the run", counts),
          ...afterwards.book.violations("a reader after the run", counts),
        ]
        return { summary: `${total} orders booked`, violations }
      },
    }
  },
}
