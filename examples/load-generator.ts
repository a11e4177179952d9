/**
 * A load generator: sends records as fast as the brokers store them, and reports the rate, the latency and what has
 * happened to each record.
 *
 * A fixed number of records is in flight, so the memory does not grow when the brokers are slow.
 */
import type { Client, ClientError } from "ottla/client"

export interface Load {
  readonly topic: string
  readonly records: number
  readonly bytes: number
  readonly inFlight: number
  /** Ends the load. Records in flight fail at once. */
  readonly signal?: AbortSignal
}

export interface Report {
  /** Number of records that are stored, may be stored and are not stored. */
  readonly stored: Record<"yes" | "maybe" | "no", number>
  readonly recordsPerSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
}

export async function generateLoad(client: Client, { topic, records, bytes, inFlight, signal }: Load): Promise<Report> {
  await using producer = client.producer({ deliveryTimeout: "10s" })
  const value = Buffer.alloc(bytes, "load ")
  const stored = { yes: 0, maybe: 0, no: 0 }
  const latenciesMs = new Float64Array(records)
  const startMs = performance.now()
  let next = 0
  const sendOneByOne = async (): Promise<void> => {
    while (next < records && signal?.aborted !== true) {
      const sentMs = performance.now()
      try {
        await producer.send({ topic, key: String(next++), value }, { signal })
        latenciesMs[stored.yes++] = performance.now() - sentMs
      } catch (error) {
        stored[(error as ClientError).stored ?? "maybe"] += 1
      }
    }
  }
  await Promise.all(Array.from({ length: inFlight }, sendOneByOne))
  const sorted = latenciesMs.subarray(0, stored.yes).sort()
  const quantileMs = (share: number): number => sorted[Math.floor(share * sorted.length)] ?? Number.NaN
  const recordsPerSecond = (1_000 * stored.yes) / (performance.now() - startMs)
  return { stored, recordsPerSecond, p50Ms: quantileMs(0.5), p99Ms: quantileMs(0.99) }
}
