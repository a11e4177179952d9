/** One topic fills the disks to 60 %. A slow group reads it during all steps, and must get each record in order. */
import { setTimeout as sleep } from "node:timers/promises"
import { until } from "../../../verify/harness/until.js"
import { expect } from "../../work.js"
import { numbersBelow, patience, type Work } from "../work.js"
import { isInPlace, placedValue } from "./placed-value.js"

const topic = "archive"
const partitions = 12
const usedShare = 0.6
const valueBytes = 16_000
const recordsPerSend = 16
/** With this pause after each record, the backlog lasts for more than 20 minutes. */
const pauseMs = 200
/** The reader has only a few records in memory, so it needs the brokers to advance. */
const readAheadBytes = 64 * 1024

export const backlog: Work = {
  async start({ site, watch }) {
    await site.createTopic(topic, partitions, { "segment.bytes": String(4 << 20) })
    const client = await site.connect(await site.createUser(topic))
    const producer = client.producer({ batchBytes: readAheadBytes })
    let end = 0
    for (; site.machines.some(({ disk }) => disk.usedShare < usedShare); end += recordsPerSend) {
      const offsets = numbersBelow(recordsPerSend).map((index) => end + index)
      await producer.sendAll(
        numbersBelow(partitions).flatMap((partition) =>
          offsets.map((offset) => ({ topic, partition, value: placedValue(partition, offset, valueBytes) })),
        ),
      )
    }
    const positions = new Array<number>(partitions).fill(0)
    const count = (): number => positions.reduce((sum, position) => sum + position)
    let isSlow = true
    const read = async (): Promise<void> => {
      const limits = { maxBytes: readAheadBytes, maxPartitionBytes: readAheadBytes, bufferBytes: readAheadBytes }
      for await (const record of client.consumer({ group: topic, topics: [topic], from: "earliest", ...limits })) {
        const [partition, offset] = [record.partition, Number(record.offset)]
        expect(offset <= positions[partition]!, `${topic}-${partition}: offset ${positions[partition]} was skipped`)
        expect(isInPlace(record, valueBytes), `${topic}-${partition} has a wrong value at offset ${offset}`)
        positions[partition] = Math.max(positions[partition]!, offset + 1)
        if (isSlow) await sleep(pauseMs)
      }
    }
    void watch(read())
    return {
      progress: () => ({ reader: count() }),
      async stop() {
        isSlow = false
      },
      async judge() {
        await until("the backlog is read", () => positions.every((position) => position === end), patience)
        await client.close()
        return { summary: `${count()} records read, ${Math.round((count() * valueBytes) / 1e6)} MB`, violations: [] }
      },
    }
  },
}
