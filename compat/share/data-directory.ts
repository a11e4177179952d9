/**
 * Tests that Apache Kafka and Ottla continue each other's share groups on the same data directory.
 *
 * Each broker in turn must describe the expected lag, and deliver exactly the unfinished records with
 * their next delivery counts. Then it gets enough acknowledgements for a snapshot, and deletes old state records.
 */
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { type WireClient, withClient } from "../../verify/harness/wire-client.js"
import { kafkaVersion, startKafka } from "../kafka.js"
import { expect, expectEqual, temporaryDirectory } from "../work.js"
import { accept, batchOf, createQueue, joinGroup, numbers, lagOf, type Queue, reject, release } from "./setup.js"
import { shareSettings } from "./setup.js"
import { Worker } from "./worker.js"

const recordsPerTurn = 60
const settings = {
  ...shareSettings,
  "share.coordinator.state.topic.num.partitions": "1",
  "share.coordinator.snapshot.update.records.per.snapshot": "25",
  "share.coordinator.state.topic.prune.interval.ms": "200",
}

type Side = "ottla" | "kafka"

const startBroker = async (side: Side, dataDirectory: string) =>
  side === "kafka"
    ? startKafka(dataDirectory, settings, { isForOttla: true })
    : BrokerProcess.start({ dataDirectory, settings: { "node.id": "1", ...settings } })

class Turns {
  /** The delivery counts of the unfinished records, in the order of their offsets. */
  readonly #unfinished = new Map<number, number>()
  #endOffset = 0
  #queue: Queue | undefined

  async take(side: Side, client: WireClient, port: number): Promise<void> {
    if (this.#queue !== undefined) await this.#expectLag(client, `${side} at its start`)
    this.#queue ??= await createQueue(client, "jobs", { group: { "delivery.count.limit": "10" } })
    await client.produceToLeader("jobs", 0, batchOf(numbers(recordsPerTurn).map(String)))
    for (const offset of numbers(recordsPerTurn, this.#endOffset)) this.#unfinished.set(offset, 0)
    this.#endOffset += recordsPerTurn
    const worker = new Worker([{ host: "127.0.0.1", port }], this.#queue)
    await joinGroup(client, this.#queue, worker.memberId)
    const stateStart = async () => (await client.listOffset("__share_group_state", 0, -2)).offset
    const stateEnd = (await client.listOffset("__share_group_state", 0, -1)).offset
    const delivered: number[][] = []
    await until(`${side} delivers the last record`, async () => {
      for (const { offset, count } of await worker.poll({ maxRecords: 500 })) delivered.push([offset, count])
      return delivered.some(([offset]) => offset === this.#endOffset - 1)
    })
    const expected = [...this.#unfinished].map(([offset, count]) => [offset, count + 1] as const)
    expectEqual(delivered, expected, `the deliveries of ${side}`)
    for (const [index, [offset, count]] of expected.entries()) {
      const type = [accept, reject, release, accept, release][index % 5]!
      expect(await worker.acknowledge([{ offset, type }]), `${side} refuses ${offset}: ${worker.failures.last}`)
      if (type === release) this.#unfinished.set(offset, count)
      else this.#unfinished.delete(offset)
    }
    worker.close()
    await this.#expectLag(client, `${side} at its end`)
    await until(`${side} deletes old state records`, async () => (await stateStart()) > stateEnd)
  }

  async #expectLag(client: WireClient, when: string): Promise<void> {
    expectEqual(await lagOf(client, this.#queue!), this.#unfinished.size, `the lag of ${when}`)
  }
}

async function inTurns(sides: readonly Side[]): Promise<void> {
  const directory = join(temporaryDirectory("share"), "data")
  mkdirSync(directory)
  const turns = new Turns()
  for (const side of sides) {
    const broker = await startBroker(side, directory)
    try {
      await withClient({ host: "127.0.0.1", port: broker.port }, (client) => turns.take(side, client, broker.port))
      await broker.stop()
    } finally {
      if (broker.isAlive) await broker.kill()
    }
  }
}

const check = (name: string, sides: readonly Side[]): Check => ({
  name,
  about: `Apache Kafka ${kafkaVersion}: a share group continues on ${sides.join(", ")}`,
  needsBroker: false,
  run: () => inTurns(sides).then(() => undefined),
})

export const dataDirectoryChecks: readonly Check[] = [
  check("share-data-directory", ["ottla", "kafka", "ottla"]),
  check("share-data-directory-of-kafka", ["kafka", "ottla", "kafka"]),
]
