/** Writes as fast as the cluster allows, for the controls against false alarms. */
import { randomBytes } from "node:crypto"
import { numbersBelow } from "../production/work.js"
import type { Stage } from "./stage.js"

export const bulkTopic = "bulk"

export interface Bulk {
  readonly partitions: number
  readonly producers: number
  readonly valueBytes: number
  readonly batchBytes?: number
  readonly acks?: 1
}

/** Each producer has so many calls of `sendAll` open, each with `sendBytes`. */
const openSends = 4
const sendBytes = 4_000_000
/** Limits the space that a fast machine needs for each replica. */
const totalBytesMax = 3_000_000_000

/** Resolves with the number of bytes when `lasts` returns false and all records are acknowledged. */
export async function writeBulk(stage: Stage, bulk: Bulk, lasts: () => boolean): Promise<number> {
  const { partitions, producers, valueBytes, ...options } = bulk
  const value = randomBytes(valueBytes)
  const records = numbersBelow(sendBytes / valueBytes).map((n) => ({
    topic: bulkTopic,
    partition: n % partitions,
    value,
  }))
  let bytes = 0
  const produce = async (): Promise<void> => {
    await using client = stage.connect("bulk")
    const producer = client.producer(options)
    const send = async (): Promise<void> => {
      for (; lasts() && bytes < totalBytesMax; bytes += sendBytes) await producer.sendAll(records)
    }
    await Promise.all(numbersBelow(openSends).map(send))
  }
  await Promise.all(numbersBelow(producers).map(produce))
  return bytes
}
