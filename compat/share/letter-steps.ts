/** The steps with Kafka's dead letters that the checks of directories, mirrors and upgrades share. */
import type { Admin, Client } from "../../src/client/index.js"
import { kafkaLetterSettings } from "../../src/core/config/kafka-letters.js"
import { until } from "../../verify/harness/until.js"
import { parseAddress, withClient } from "../../verify/harness/wire-client.js"
import { expect, expectEqual } from "../work.js"
import { accept, joinGroup, leaveGroup, reject, topicMetadata } from "./setup.js"
import { Worker } from "./worker.js"

/** Also the name of the group. */
export const jobs = "jobs"
export const letterTopic = "dlq.jobs"
export const groupSettings = { [kafkaLetterSettings.topic]: letterTopic, [kafkaLetterSettings.copiesRecord]: "true" }
export const topicSettings = { [kafkaLetterSettings.isEnabled]: "true" }

/** Null removes a setting. Returns the message of a refusal. */
export async function alter(
  admin: Admin,
  type: "group" | "topic" | "broker",
  name: string,
  values: Readonly<Record<string, string | null>>,
): Promise<string | undefined> {
  const changes = Object.entries(values).map(([key, value]) =>
    value === null ? { name: key, operation: "delete" as const } : { name: key, value },
  )
  return (await admin.incrementalAlterConfigs([{ type, name, changes }]))[0]!.error?.message
}

export async function createTopics(admin: Admin, letterConfigs: Record<string, string>): Promise<void> {
  expectEqual(await alter(admin, "group", jobs, { "share.auto.offset.reset": "earliest" }), undefined, "the refusal")
  const topics = [
    { name: jobs, partitions: 1 },
    { name: letterTopic, partitions: 1, configs: letterConfigs },
  ]
  for (const { error } of await admin.createTopics(topics)) if (error !== undefined) throw error
}

/** Sends a job, and rejects it in a plain share group. Accepts earlier ones, which a mirror can repeat. */
export async function rejectJob(client: Client, bootstrap: string, value: string): Promise<void> {
  await using producer = client.producer()
  const offset = Number((await producer.send({ topic: jobs, value })).offset)
  const addresses = bootstrap.split(",").map(parseAddress)
  await withClient(addresses[0]!, async (wire) => {
    const queue = { name: jobs, partitions: 1, topicId: (await topicMetadata(wire, jobs)).topics[0]!.topicId }
    const worker = new Worker(addresses, queue)
    await joinGroup(wire, queue, worker.memberId)
    await until(`${value} is rejected`, async () => {
      const offsets = (await worker.poll({ maxRecords: 10 })).map((delivery) => delivery.offset)
      const results = offsets.map((each) => ({ offset: each, type: each === offset ? reject : accept }))
      expect(offsets.length === 0 || (await worker.acknowledge(results)), `${value}: ${worker.failures.last}`)
      return offsets.includes(offset)
    })
    worker.close()
    await leaveGroup(wire, queue, worker.memberId)
  })
}

/** Waits until there are as many open letters, and compares their values. */
export async function expectLetters(client: Client, values: readonly string[]): Promise<void> {
  const letters = client.deadLetters({ group: jobs, deadLetterTopic: letterTopic })
  await until(`there are letters for ${values}`, async () => (await letters.count()) >= values.length, { everyMs: 250 })
  const found = (await letters.peek()).map(({ record }) => String(record.value))
  expectEqual(found.sort(), values.toSorted(), "the dead letters")
}
