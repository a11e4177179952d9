/** A topic keeps its records for seconds. Retention must go on deleting, and never delete a record too early. */
import { succeeded } from "../../upgrade/stage.js"
import { byPartition, numbersBelow, repeat, type Work } from "../work.js"
import { isInPlace, placedValue } from "./placed-value.js"

export const retentionMs = 10_000

const topic = "clicks"
const partitions = 2
const valueBytes = 16_000

export const retention: Work = {
  async start(context) {
    const { site, wrote } = context
    await site.createTopic(topic, partitions, { "retention.ms": String(retentionMs), "segment.ms": "2000" })
    const client = await site.connect(await site.createUser(topic))
    const [producer, admin] = [client.producer(), client.admin()]
    /** By partition and offset. */
    const sentMs = numbersBelow(partitions).map((): number[] => [])
    const starts = new Array<number>(partitions).fill(0)
    const violations: string[] = []
    const stopWrites = repeat(context, partitions, async (round, partition) => {
      sentMs[partition]!.push(Date.now())
      const { offset } = await producer.send({ topic, partition, value: placedValue(partition, round, valueBytes) })
      if (Number(offset) !== round) violations.push(`record ${round} of ${topic}-${partition} got offset ${offset}`)
      wrote("producer", partition)
    })
    const stopLooks = repeat(context, partitions, async (_, partition) => {
      const start = Number(succeeded(await admin.listOffsets([{ topic, partition, at: "earliest" }]))[0]!.offset)
      const ageMs = Date.now() - (sentMs[partition]![start - 1] ?? 0)
      if (ageMs < retentionMs) violations.push(`${topic}-${partition} has lost offset ${start - 1} after ${ageMs} ms`)
      starts[partition] = start
    })
    return {
      progress: () => byPartition("deleted records", starts),
      async stop() {
        // The records that are left must stay until they are judged.
        await site.command("config", "unset", `topic/${topic}`, "retention.ms")
        await Promise.all([stopWrites(), stopLooks()])
        // Each replica deletes at its own time. This gives them the same start, unless one has deleted too much.
        const expired = sentMs.map((times, partition) => {
          const before = BigInt(times.filter((ms) => ms < Date.now() - retentionMs).length)
          return { topic, partition, before }
        })
        succeeded(await admin.deleteRecords(expired))
      },
      async judge() {
        const ends: number[] = []
        for await (const record of client.consumer({ topics: [topic], from: "earliest", until: "latest" })) {
          const [partition, offset] = [record.partition, Number(record.offset)]
          if (offset !== (ends[partition] ?? offset) || !isInPlace(record, valueBytes))
            violations.push(`${topic}-${partition} has a gap or a wrong value at offset ${offset}`)
          ends[partition] = offset + 1
        }
        await client.close()
        for (const [partition, { length }] of sentMs.entries())
          if (ends[partition] !== length)
            violations.push(`${topic}-${partition} ends at ${ends[partition]}, not at ${length}`)
        const deleted = starts.reduce((sum, start) => sum + start)
        return { summary: `${deleted} of ${sentMs.flat().length} records deleted`, violations }
      },
    }
  },
}
