/**
 * Transactions create, change and delete the keys of a compacted topic, and some of them are aborted. The topic must
 * have exactly the committed keys. A deleted key is never written again, so its return cannot be hidden.
 */
import { numbersBelow, repeat, type Work } from "../work.js"

export const compactedTopic = "users"

const topic = compactedTopic
const partitions = 4
/** A key is deleted this number of rounds after its creation. */
const lifeRounds = 16
/** One of this number of transactions is aborted. */
const abortedRounds = 5
const configs = { "cleanup.policy": "compact", "segment.ms": "3000", "min.cleanable.dirty.ratio": "0.01" }

type Table = Map<string, string>

function apply(table: Table, { key, value }: { readonly key: unknown; readonly value: unknown }): void {
  if (value === null) table.delete(String(key))
  else table.set(String(key), String(value))
}

export const compaction: Work = {
  async start(context) {
    const { site, wrote } = context
    await site.createTopic(topic, partitions, configs)
    const client = await site.connect(await site.createUser(topic))
    const producer = client.producer({ transactionalId: topic })
    const committed: Table = new Map()
    const abort = new Error("a planned abort")
    let written = 0
    const stop = repeat(context, 1, async (round) => {
      const records = numbersBelow(partitions).flatMap((partition) => [
        { topic, partition, key: `user-${partition}-${round}`, value: `created in round ${round}` },
        { topic, partition, key: `user-${partition}-${round - lifeRounds}`, value: null },
        { topic, partition, key: `newest-${partition}`, value: String(round) },
      ])
      try {
        await producer.transaction(async (transaction) => {
          await transaction.sendAll(records)
          wrote("transactions", 0)
          if (round % abortedRounds === 0) throw abort
        })
        for (const record of records) apply(committed, record)
        written += records.length
      } catch (error) {
        if (error !== abort) throw error
      }
      wrote("transactions", 0)
    })
    return {
      progress: () => ({ "committed records": written }),
      stop,
      async judge() {
        const stored: Table = new Map()
        let left = 0
        const whole = { from: "earliest", until: "latest", isolationLevel: "read_committed" } as const
        for await (const record of client.consumer({ topics: [topic], ...whole })) {
          apply(stored, record)
          left += 1
        }
        await client.close()
        const violations = [...new Set([...stored.keys(), ...committed.keys()])]
          .filter((key) => stored.get(key) !== committed.get(key))
          .map((key) => `${key} is "${stored.get(key) ?? "absent"}", not "${committed.get(key) ?? "absent"}"`)
        if (left >= written) violations.push("compaction has removed no record")
        return { summary: `${stored.size} keys; ${left} of ${written} records are left`, violations }
      },
    }
  },
}
