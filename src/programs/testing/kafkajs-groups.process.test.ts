import assert from "node:assert/strict"
import { test } from "node:test"
import { Kafka as OriginalKafka } from "original-kafkajs"
import { hangMs, until } from "../../../verify/harness/until.js"
import { Client } from "../../client/index.js"
import { Kafka } from "../../client/kafkajs/index.js"
import { createBroker } from "./index.js"

type Library = "kafkajs" | "the entry" | "the client"

interface Member {
  readonly values: string[]
  partitions(): number
  isLeader(): boolean | undefined
  close(): Promise<void>
}

const partitions = [0, 1, 2, 3]

async function join(library: Library, bootstrap: string, failures: unknown[]): Promise<Member> {
  const values: string[] = []
  const take = async ({ value }: { value: Buffer | null }): Promise<void> => void values.push(String(value))
  if (library === "the client") {
    const client = new Client({ bootstrap, logger: {} })
    const consumer = client.consumer({ group: "g", topics: ["t"], from: "earliest", heartbeatInterval: 200 })
    consumer.run(take).catch((error: unknown) => failures.push(error))
    return {
      values,
      partitions: () => consumer.assignment.length,
      isLeader: () => undefined,
      close: () => client.close(),
    }
  }
  const Class = library === "kafkajs" ? (OriginalKafka as unknown as typeof Kafka) : Kafka
  const kafka = new Class({ brokers: [bootstrap], logLevel: 0, connectionTimeout: hangMs })
  const consumer = kafka.consumer({ groupId: "g", heartbeatInterval: 200, maxWaitTimeInMs: 100 })
  let [count, isLeader] = [0, false]
  consumer.on("consumer.group_join", ({ payload }) => {
    count = payload.memberAssignment.t?.length ?? 0
    isLeader = payload.isLeader
  })
  consumer.on("consumer.crash", ({ payload }) => payload.restart || failures.push(payload.error))
  await consumer.connect()
  await consumer.subscribe({ topic: "t", fromBeginning: true })
  await consumer.run({ eachMessage: ({ message }) => take(message) })
  return { values, partitions: () => count, isLeader: () => isLeader, close: () => consumer.disconnect() }
}

for (const library of ["kafkajs", "the entry"] as const)
  test(`a default consumer replaces a member that uses ${library}, and is replaced by one, without a loss`, async (t) => {
    const broker = await createBroker({ port: 0, topics: { t: partitions.length } })
    const [members, failures, sent]: [Member[], unknown[], string[]] = [[], [], []]
    t.after(() => Promise.all(members.map((each) => each.close())).finally(() => broker.close()))
    const admin = broker.client().admin()
    const assignor = async (): Promise<string | undefined> => {
      const [group] = await admin.describeGroups(["g"])
      return group?.error === undefined ? group?.assignor : undefined
    }
    const read = (): Set<string> => new Set(members.flatMap(({ values }) => values))
    const send = (): Promise<unknown> =>
      broker.produce(
        "t",
        partitions.map((partition) => ({ partition, value: sent[sent.push(`${sent.length}`) - 1]! })),
      )
    /** Records arrive during the change and after it. */
    async function share(...sharing: Member[]): Promise<void> {
      await until("the members share the partitions", async () => {
        assert.deepEqual(failures, [])
        await send()
        return sharing.every((each) => each.partitions() === partitions.length / sharing.length)
      })
      const before = sharing.map(({ values }) => values.length)
      await send()
      await until("each member reads", () => sharing.every(({ values }, at) => values.length > before[at]!))
      await until("all records are read", () => read().size === sent.length)
    }
    const add = async (next: Library): Promise<Member> =>
      members[members.push(await join(next, broker.bootstrap, failures)) - 1]!

    const old = await add(library)
    await share(old)
    const own = await add("the client")
    await share(old, own)
    assert.deepEqual([await assignor(), old.isLeader()], ["RoundRobinAssigner", true])
    await old.close()
    await share(own)
    assert.equal(await assignor(), "range")
    const back = await add(library)
    await share(own, back)
    assert.deepEqual([await assignor(), back.isLeader()], ["RoundRobinAssigner", false])
    await own.close()
    await share(back)
  })
