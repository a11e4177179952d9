/**
 * Writes to all partitions of a topic until `finish` is called, the connection ends or the broker returns an error.
 *
 * Each partition has its own connection and a limited number of batches in flight. The ledgers record what was sent and
 * acknowledged. Also creates the topic with its ledgers.
 */
import { setTimeout as pause } from "node:timers/promises"
import { WireClient } from "../verify/harness/wire-client.js"
import { PartitionLedger, type SentBatch } from "./ledger.js"
import { expect } from "./work.js"

export interface LoadOptions {
  readonly topic: string
  /** Maximum number of batches in flight per partition. Kafka's limit for idempotent producers is 5. */
  readonly batchesInFlight: number
  readonly recordsPerBatchMax: number
  /** One of this many batches is large enough to bypass the journal. */
  readonly largeBatchEvery?: number | undefined
  /** Most batches have a size that bypasses the journal only while the disk is busy. */
  readonly isFlood?: boolean
  /** The longest pause after an acknowledgement. It leaves time for other requests. */
  readonly pauseMs?: number
}

const largeBatch = { records: 3, valueBytes: 100_000 } as const
const floodBatch = { records: 5, valueBytes: 20_000, smallEvery: 7 } as const
const outOfOrderSequenceNumber = 45
const duplicateSequenceNumber = 46

export class Load {
  readonly #clients: WireClient[] = []
  readonly #writers: Promise<void>[] = []
  #stopped = false
  #batches = 0

  private constructor(private readonly options: LoadOptions) {}

  /** Connects one client to the leader of each partition and starts to send. */
  static async start(home: WireClient, ledgers: readonly PartitionLedger[], options: LoadOptions): Promise<Load> {
    const load = new Load(options)
    const { partitions } = await home.describe(options.topic)
    const connect = async ({ partition }: PartitionLedger): Promise<WireClient> => {
      const leader = partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leader
      expect(leader !== undefined, `${options.topic}-${partition} has no leader`)
      return WireClient.connect(leader)
    }
    load.#clients.push(...(await Promise.all(ledgers.map(connect))))
    load.#writers.push(...ledgers.map((ledger, index) => load.#write(load.#clients[index]!, ledger)))
    return load
  }

  #nextBatch(ledger: PartitionLedger): SentBatch {
    const { largeBatchEvery, recordsPerBatchMax, isFlood } = this.options
    const number = ++this.#batches
    if (isFlood && number % floodBatch.smallEvery !== 0)
      return ledger.nextBatch(floodBatch.records, floodBatch.valueBytes)
    return largeBatchEvery !== undefined && number % largeBatchEvery === 0
      ? ledger.nextBatch(largeBatch.records, largeBatch.valueBytes)
      : ledger.nextBatch(1 + (number % recordsPerBatchMax))
  }

  async #write(client: WireClient, ledger: PartitionLedger): Promise<void> {
    const { topic, batchesInFlight, pauseMs = 0 } = this.options
    const send = async (batch: SentBatch, isAgain: boolean) => {
      const { errorCode, baseOffset } = await client.produce(topic, ledger.partition, ledger.encode(batch))
      if (errorCode === 0) ledger.acknowledge(batch, baseOffset)
      else if (isAgain && (errorCode === outOfOrderSequenceNumber || errorCode === duplicateSequenceNumber)) {
        // A broker that no longer has the producer's last five batches in memory cannot return the offset of this one.
        ledger.alreadyThere(batch)
      } else {
        throw new Error(`Produce: error ${errorCode}`)
      }
    }
    try {
      await Promise.all(ledger.resend().map((batch) => send(batch, true)))
      const keepSending = async () => {
        while (!this.#stopped) {
          await send(this.#nextBatch(ledger), false)
          if (pauseMs > 0) await pause(Math.random() * pauseMs)
        }
      }
      await Promise.all(Array.from({ length: batchesInFlight }, keepSending))
    } catch {
      // The connection is lost or the broker returned an error. Unacknowledged batches stay open in the ledger.
      client.close()
    }
  }

  /** Stops sending and waits until all outstanding responses have arrived or the connection has ended. */
  async finish(): Promise<void> {
    this.#stopped = true
    await Promise.all(this.#writers)
    for (const client of this.#clients) client.close()
  }
}

/** Creates a topic, and a ledger for each partition. Every other partition has an idempotent producer. */
export async function createLedgers(
  client: WireClient,
  topic: string,
  partitions: number,
  valueBytes: number,
): Promise<PartitionLedger[]> {
  // With these, segments begin and deleted files disappear between two crashes.
  await client.createTopic(topic, partitions, { "segment.bytes": "1048576", "file.delete.delay.ms": "100" })
  const create = async (_: unknown, partition: number): Promise<PartitionLedger> =>
    new PartitionLedger(partition, partition % 2 === 1 ? await client.producerId() : undefined, valueBytes)
  return Promise.all(Array.from({ length: partitions }, create))
}
