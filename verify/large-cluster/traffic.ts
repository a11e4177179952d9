/**
 * The producers and consumers of the large cluster. Each partition has one of each.
 *
 * Producers write with `acks=all` at a low rate, and at once when `probe` asks for it. So the time of a probe is the
 * time until the partition can be written again. `Ledger` stores what was acknowledged and read.
 */
import { Errors } from "../../src/core/protocol/errors.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { fetchRequest, type Ledger, numberedRecords, partitionName } from "./ledger.js"
import { type ClientHome, LightClient, requestTimeoutMs } from "./light-client.js"

/** Time between two records of a partition, and the longest wait of a fetch. */
export const recordIntervalMs = 20_000
const partitionsPerClient = 4
const value = Buffer.alloc(100)

/** How long records waited for their acknowledgement. */
export class Waits {
  /** The total time of the probes of each partition. */
  readonly probedMs = new Map<string, number>()
  readonly probesMs: number[] = []
  /** Of all records. */
  longestMs = 0
}

interface Writer {
  readonly client: LightClient
  readonly partition: number
  readonly name: string
  isBusy: boolean
  /** When a probe was requested that is not sent yet. */
  probeSinceMs: number | undefined
}

export class Traffic {
  waits = new Waits()
  clients = 0
  /** Probes that are not acknowledged yet. */
  openProbes = 0
  readonly #writers = new Map<string, Writer>()
  #nextNumber = 0

  constructor(
    private readonly home: ClientHome,
    private readonly ledger: Ledger,
  ) {}

  /** Starts the clients of a topic, and probes each partition. */
  addTopic(topic: string, partitions: number, clientsPerRole = Math.ceil(partitions / partitionsPerClient)): void {
    for (let client = 0; client < clientsPerRole; client++) {
      const own: number[] = []
      for (let partition = client; partition < partitions; partition += clientsPerRole) own.push(partition)
      const producer = new LightClient(this.home, topic, own)
      const consumer = new LightClient(this.home, topic, own)
      this.clients += 2
      for (const partition of own) {
        const name = partitionName(topic, partition)
        const writer: Writer = { client: producer, partition, name, isBusy: false, probeSinceMs: undefined }
        this.#writers.set(name, writer)
        this.probe(name)
        this.#writeAfter(writer, this.home.env.random.int(recordIntervalMs))
        void this.#read(consumer, partition, name)
      }
    }
  }

  /** Writes a record to the partition now, or after the one that is in flight. */
  probe(name: string): void {
    const writer = this.#writers.get(name)
    if (writer === undefined || writer.probeSinceMs !== undefined) return
    writer.probeSinceMs = this.home.env.clock.monotonicMs()
    this.openProbes += 1
    void this.#write(writer)
  }

  #writeAfter(writer: Writer, ms: number): void {
    this.home.env.timers.after(ms, () => {
      void this.#write(writer)
      this.#writeAfter(writer, recordIntervalMs)
    })
  }

  async #write(writer: Writer): Promise<void> {
    if (writer.isBusy) return
    const { clock } = this.home.env
    writer.isBusy = true
    let countedUntilMs = 0
    do {
      const { probeSinceMs, name } = writer
      const sinceMs = probeSinceMs ?? clock.monotonicMs()
      writer.probeSinceMs = undefined
      await this.#send(writer)
      const { waits } = this
      const nowMs = clock.monotonicMs()
      waits.longestMs = Math.max(waits.longestMs, nowMs - sinceMs)
      if (probeSinceMs === undefined) continue
      this.openProbes -= 1
      waits.probesMs.push(nowMs - sinceMs)
      // Two probes of a partition can wait at the same time.
      waits.probedMs.set(name, (waits.probedMs.get(name) ?? 0) + nowMs - Math.max(sinceMs, countedUntilMs))
      countedUntilMs = nowMs
    } while (writer.probeSinceMs !== undefined)
    writer.isBusy = false
  }

  #send({ client, partition, name }: Writer): Promise<void> {
    const number = this.#nextNumber++
    const key = Buffer.from(String(number))
    const records = buildBatch({ records: [{ key, value }], timestamp: this.home.env.clock.wallMs() })
    return client.untilAccepted(
      partition,
      produce,
      () => ({
        acks: -1,
        timeoutMs: requestTimeoutMs,
        topicData: [{ name: "", topicId: client.topicId, partitionData: [{ index: partition, records }] }],
      }),
      0,
      ({ responses }) => {
        const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!
        if (errorCode === Errors.NONE) this.ledger.acknowledged(name, baseOffset, number)
        return errorCode === Errors.NONE
      },
    )
  }

  async #read(client: LightClient, partition: number, name: string): Promise<void> {
    let fetchOffset = 0
    for (;;)
      await client.untilAccepted(
        partition,
        fetch,
        () => fetchRequest(client.topicId, partition, fetchOffset, recordIntervalMs),
        recordIntervalMs,
        ({ responses }) => {
          const data = responses[0]?.partitions[0]
          if (data?.errorCode !== Errors.NONE) return false
          for (const [offset, number] of numberedRecords(data.records)) {
            this.ledger.read(name, offset, number)
            fetchOffset = offset + 1
          }
          return true
        },
      )
  }
}
