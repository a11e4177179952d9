/** The steps that the checks of exact mirroring share. */
import { join } from "node:path"
import { zeroUuid } from "../../src/core/base/ids.js"
import type { MirrorDescription } from "../../src/client/admin/mirror-types.js"
import { type Admin, Client } from "../../src/client/index.js"
import { batchLastOffset } from "../../src/core/protocol/batch-header.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { batchesIn } from "../../src/core/protocol/record-batch.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import { parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { kafkaTool } from "../kafka.js"
import { expect, expectEqual, repository, runOk } from "../work.js"

export const brokerSettings = { "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "2" }

export const startOttla = async (settings: Record<string, string> = {}): Promise<BrokerProcess> =>
  BrokerProcess.start({ settings: { ...brokerSettings, ...settings } })

/** A cluster with one broker, as its users see it. */
export class Site {
  readonly client: Client
  readonly admin: Admin

  constructor(readonly bootstrap: string) {
    this.client = new Client({ bootstrap, logger: {}, allowAutoTopicCreation: false })
    this.admin = this.client.admin()
  }

  async createTopic(name: string, partitions: number, configs: Record<string, string> = {}): Promise<void> {
    const [result] = await this.admin.createTopics([{ name, partitions, replicationFactor: 1, configs }])
    if (result!.error !== undefined) throw result!.error
  }

  /** Runs `ottla mirror` with this cluster as the destination. */
  mirror(...words: string[]): Promise<string> {
    return runOk(process.execPath, [join(repository, "dist/ottla.js"), "mirror", ...words, "-b", this.bootstrap], {
      env: { OTTLA_PROFILE: "" },
      timeoutMs: 90_000,
    })
  }

  /** Waits until the mirror has everything that the source has now. */
  async catchUp(name: string, source: Site): Promise<void> {
    let mirror: MirrorDescription | undefined
    await until("the mirror has caught up", async () => {
      mirror = await this.admin.mirrors.describe(name).catch(() => mirror)
      const rows = (mirror?.mirroredTopics ?? []).flatMap(({ name: topic, partitions }) =>
        partitions.map((each) => ({ topic, ...each })),
      )
      const ends = await source.admin.listOffsets(rows.map(({ topic, partition }) => ({ topic, partition })))
      return rows.length > 0 && ends.every((end, at) => !end.error && Number(end.offset) === rows[at]!.mirroredOffset)
    }).catch((error: Error) => {
      throw new Error(`${error.message}: ${JSON.stringify(mirror)}`)
    })
  }

  async send(topic: string, values: readonly string[], config: Parameters<Client["producer"]>[0] = {}): Promise<void> {
    const producer = this.client.producer(config)
    await producer.sendAll(values.map((value) => ({ topic, key: value, value })))
    await producer.close()
  }

  /** Reads so many committed records with Java's consumer in the group "counter", and commits. */
  async count(topic: string, records: number): Promise<string[]> {
    const output = await kafkaTool("kafka-console-consumer", [
      ...["--bootstrap-server", this.bootstrap, "--topic", topic, "--group", "counter", "--from-beginning"],
      ...["--isolation-level", "read_committed", "--max-messages", String(records), "--timeout-ms", "20000"],
    ])
    return output.split("\n").filter((line) => /^\w+-\d+$/.test(line))
  }

  /** All records, with everything that a consumer sees. */
  async records(topic: string): Promise<string[]> {
    const consumer = this.client.consumer({ topics: [topic], until: "latest" })
    const found: string[] = []
    for await (const { partition, offset, timestamp, key, value } of consumer)
      found.push(`${partition} ${offset} ${timestamp} ${key} ${value}`)
    await consumer.close()
    return found.sort()
  }

  async startOffset(topic: string, partition: number): Promise<number> {
    const [first] = await this.admin.listOffsets([{ topic, partition, at: "earliest" }])
    if (first!.error !== undefined) throw first!.error
    return Number(first!.offset)
  }

  /** The log start offset, and the stored bytes from there on. It fails if the start moves meanwhile. */
  async log(topic: string, partition: number): Promise<{ start: number; bytes: Buffer }> {
    const startOffset = await this.startOffset(topic, partition)
    const client = await WireClient.connect(parseAddress(this.bootstrap))
    const batches: Buffer[] = []
    try {
      for (let fetchOffset = startOffset; ;) {
        const partitions = [{ partition, fetchOffset, partitionMaxBytes: 8 << 20 }]
        const topics = [{ topic, topicId: zeroUuid, partitions }]
        const { responses } = await client.request(fetch, 10, {
          maxWaitMs: 0,
          minBytes: 0,
          topics,
          forgottenTopicsData: [],
        })
        const { errorCode, records } = responses[0]!.partitions[0]!
        expectEqual(errorCode, 0, `the error of ${topic}-${partition} at offset ${fetchOffset}`)
        if (!records?.length) return { start: startOffset, bytes: Buffer.concat(batches) }
        for (const { start, end } of batchesIn(records)) {
          batches.push(records.subarray(start, end))
          fetchOffset = batchLastOffset(records, start) + 1
        }
      }
    } finally {
      client.close()
    }
  }
}

export const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}-${index}`)

/** Returns the number of bytes. */
export async function expectSameLogs(source: Site, copy: Site, topics: Record<string, number>): Promise<number> {
  let bytes = 0
  for (const [topic, partitions] of Object.entries(topics))
    for (let partition = 0; partition < partitions; partition++) {
      const what = `${topic}-${partition}`
      const original = await source.log(topic, partition)
      // The copy follows the start after it has committed the records, which `catchUp` does not wait for.
      await until(
        `${what} starts at offset ${original.start}`,
        async () => (await copy.startOffset(topic, partition)) >= original.start,
      )
      const copied = await copy.log(topic, partition)
      expectEqual(
        [copied.start, copied.bytes.length],
        [original.start, original.bytes.length],
        `start and size of ${what}`,
      )
      expect(original.bytes.length > 0 && original.bytes.equals(copied.bytes), `the bytes of ${what} differ`)
      bytes += original.bytes.length
    }
  return bytes
}

export const expectEachOnce = (counted: readonly string[], sent: readonly string[]): void =>
  expectEqual([counted.length, [...counted].sort()], [sent.length, [...sent].sort()], "the records of the group")
