import assert from "node:assert/strict"
import * as ottla from "kafkajs"
import original from "kafkajs-original"
import { createBroker } from "ottla/testing"
import { replaceOneByOne, startWorker } from "./kafkajs-migration.js"
import { test } from "./test-runner.js"

const libraries = {
  kafkajs: (brokers: string[]) => new original.Kafka({ brokers, logLevel: original.logLevel.NOTHING }),
  Ottla: (brokers: string[]) => new ottla.Kafka({ brokers, logLevel: ottla.logLevel.NOTHING }),
}
const partitions = [0, 1, 2]

for (const [from, to] of [
  ["kafkajs", "Ottla"],
  ["Ottla", "kafkajs"],
] as const)
  test(`while the workers change from ${from} to ${to}, both process invoices, and each invoice is sent once`, async () => {
    await using broker = await createBroker({ port: 0, topics: { invoices: partitions.length } })
    const sent: { library: string; invoice: string }[] = []
    const start = (library: keyof typeof libraries) =>
      startWorker(libraries[library]([broker.bootstrap]), async (invoice) => void sent.push({ library, invoice }))

    // For each round, the libraries that have processed its invoices.
    const rounds: string[][] = []
    const round = async (): Promise<void> => {
      await broker.until.groupStable("mailer", workers.length, { timeout: "3m" })
      const before = rounds.length * partitions.length
      await broker.produce(
        "invoices",
        partitions.map((partition) => ({ partition, value: `invoice ${before + partition}` })),
      )
      await broker.until.is("the invoices are sent", () => sent.length >= before + partitions.length, { timeout: "3m" })
      await broker.until.groupLag("mailer", 0, { timeout: "3m" })
      rounds.push([...new Set(sent.slice(before).map(({ library }) => library))].sort())
    }

    const workers = [await start(from), await start(from)]
    try {
      await round()
      await replaceOneByOne(workers, () => start(to), round)
      await round()
    } finally {
      await Promise.all(workers.map((worker) => worker.disconnect()))
    }
    assert.deepEqual(rounds, [[from], ["Ottla", "kafkajs"], ["Ottla", "kafkajs"], [to]])
    assert.deepEqual([sent.length, new Set(sent.map(({ invoice }) => invoice)).size], [12, 12])
  })
