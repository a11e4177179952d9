/** Checks a fail-back between two brokers that have both changed since the fail-over. The first has an S3 server. */
import { readFileSync } from "node:fs"
import { SchemaRegistry } from "../../src/client/index.js"
import { BrokerProcess, ownProgram } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { S3Server } from "../tiered/s3-servers.js"
import { expect, expectEqual, run, runOk } from "../work.js"
import { numbered, Site, startOttla } from "./steps.js"

const settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "log.cleaner.backoff.ms": "500",
  "log.retention.check.interval.ms": "500",
  "remote.log.manager.task.interval.ms": "500",
  "ottla.remote.delete.delay.ms": "1000",
}

class Cluster extends Site {
  constructor(public broker: BrokerProcess) {
    super(broker.bootstrap)
  }

  /** Runs a command with `--schema`. */
  withSchemas(words: readonly string[], input = ""): Promise<string> {
    const flags = ["--schema", "-b", this.bootstrap, "--registry", this.broker.url]
    return runOk(process.execPath, [ownProgram, ...words, ...flags], { input, env: { OTTLA_PROFILE: "" } })
  }

  register(topic: string, name: string): Promise<number> {
    const schema = JSON.stringify({ type: "record", name, fields: [{ name, type: "long" }] })
    return new SchemaRegistry(this.broker.url).register(`${topic}-value`, { schemaType: "AVRO", schema })
  }

  async offset(topic: string, at: "earliest" | "earliestLocal"): Promise<number> {
    const [found] = await this.admin.listOffsets([{ topic, partition: 0, at }])
    if (found!.error !== undefined) throw found!.error
    return Number(found!.offset)
  }

  async billing(): Promise<number> {
    return Number((await this.admin.listGroupOffsets("billing"))[0]?.offset)
  }
}

interface Story {
  before(a: Cluster): Promise<void>
  apart(a: Cluster, b: Cluster): Promise<void>
  /** `output`: of `start --fail-back` and `describe`. Returns the figures. */
  after(a: Cluster, b: Cluster, output: string): Promise<string>
}

const history: Story = {
  async before(a) {
    const tiered = { "remote.storage.enable": "true", "retention.ms": "-1", "local.retention.ms": "1000" }
    await a.createTopic("history", 1, { ...tiered, "segment.bytes": "1048576" })
    await a.send("history", numbered("x".repeat(500), 6000), { compression: "none" })
  },
  async apart(a, b) {
    const changes = [{ name: "retention.bytes", value: "1500000" }]
    await b.admin.incrementalAlterConfigs([{ type: "topic", name: "history", changes }])
    await until("the second cluster has deleted records", async () => (await b.offset("history", "earliest")) > 0)
    await until("the records are only in the store", async () => (await a.offset("history", "earliestLocal")) === 6000)
  },
  async after(a, b) {
    const [found] = await a.admin.describeConfigs([{ type: "topic", name: "history", keys: ["retention.ms"] }])
    expectEqual(
      [(await a.records("history")).length, found!.error ?? found!.configs[0]!.value],
      [6000, "-1"],
      "records and retention",
    )
    return `6000 of 6000 records stay with retention.ms=-1; the other cluster starts at ${await b.offset("history", "earliest")}`
  },
}

const keys: Story = {
  async before(a) {
    await a.createTopic("table", 1, {
      "cleanup.policy": "compact",
      "segment.ms": "1000",
      "min.cleanable.dirty.ratio": "0.01",
    })
    await a.send("table", ["a", "b", "c"])
  },
  async apart(a, b) {
    await a.send("table", ["a", "b"])
    await until("the log is compacted", async () => {
      await a.send("table", ["z"])
      return (await a.records("table")).filter((line) => line.endsWith(" a")).length === 1
    })
    await b.send("table", ["d"])
  },
  async after(a, b, output) {
    const records = await a.records("table")
    expectEqual(records, await b.records("table"), "the compacted topic")
    return `both have ${records.map((line) => line.at(-1)).join(" ")}; ${savedFile(output, /table-0\S+diverged/).length} bytes saved`
  },
}

const schemas: Story = {
  async before(a) {
    await a.createTopic("payments", 1)
    await a.register("common", "common")
  },
  async apart(a, b) {
    expectEqual([await a.register("refunds", "refund"), await b.register("payments", "paid")], [2, 2], "the ids")
    await b.withSchemas(["produce", "payments"], '{"paid":100}\n')
  },
  async after(a) {
    expect((await a.withSchemas(["cat", "payments"])).includes('{"paid":100}'), "the record has the wrong schema")
    return 'id 2 decodes as {"paid":100} without a restart'
  },
}

const partner = { principal: "User:partner", operation: "read", resourceType: "topic", resourceName: "orders" } as const

const rights: Story = {
  async before(a) {
    await a.createTopic("old", 1)
    await a.admin.createAcls([partner])
  },
  async apart(_, b) {
    await b.admin.deleteAcls([partner])
    await b.admin.deleteTopics(["old"])
  },
  async after(a, _, output) {
    expectEqual(await a.admin.describeAcls(), [], "the ACLs")
    expect(savedFile(output, /west\.acls\S+json/).includes(partner.principal), "the ACL is not saved")
    expect(/lacks these topics.*: old\./.test(output), "the deleted topic is not named")
    return "1 revoked ACL saved and removed; 1 deleted topic named"
  },
}

const partitions: Story = {
  before: (a) => a.createTopic("wider", 1),
  async apart(a) {
    await a.admin.createPartitions([{ name: "wider", count: 2 }])
  },
  async after(_a, _b, output) {
    const reason = "2 partitions here and 1 at the source. Add partitions there"
    expect(output.includes(reason), `the reason is missing: ${output}`)
    return `refused with "${reason}"`
  },
}

/** It is the last one, so that the session of its member has not ended at the fail-back. */
const group: Story = {
  async before(a) {
    await a.createTopic("orders", 1)
    await a.send("orders", numbered("common", 100))
    await a.admin.alterGroupOffsets("billing", [{ topic: "orders", partition: 0, offset: 100n }])
  },
  async apart(a, b) {
    await a.send("orders", numbered("lost", 50))
    await b.send("orders", numbered("new", 100))
    // A static member does not leave when it is closed, like one that is killed.
    const member = { groupProtocol: "classic", groupInstanceId: "one", sessionTimeout: 20_000 } as const
    const consumer = a.client.consumer({ ...member, group: "billing", topics: ["orders"], from: "latest" })
    await until("the group has read all", async () => {
      await consumer.poll({ timeout: 1000 })
      await consumer.commit()
      return (await a.billing()) === 150
    })
    await consumer.close()
    await a.broker.kill()
    a.broker = await BrokerProcess.start(a.broker.options)
  },
  async after(a, _, output) {
    expectEqual(await a.billing(), 100, "the offset of the group")
    expect(savedFile(output, /west\.offsets\S+json/).includes('"offset": 150'), "the offset is not saved")
    return "had a member at the fail-back; moved from 150 to 100, and skips 0 records"
  },
}

function savedFile(output: string, name: RegExp): Buffer {
  const path = new RegExp(`/\\S+${name.source}`).exec(output)?.[0]
  expect(path !== undefined, `no file ${name} is named: ${output}`)
  return readFileSync(path!)
}

const stories: Readonly<Record<string, Story>> = { history, keys, schemas, rights, partitions, group }

async function failBack(a: Cluster, b: Cluster): Promise<string> {
  expectEqual((await new SchemaRegistry(a.broker.url).subjects()).length, 2, "the subjects of the running registry")
  await a.mirror("create", "west", "--source", b.bootstrap)
  const start = ["start", "west", "--fail-back", "--yes", "--accept", "all"]
  const isEmpty = async (): Promise<boolean> => (await a.admin.listGroups()).every(({ state }) => state === "Empty")
  const first = await run(process.execPath, [ownProgram, "mirror", ...start, "-b", a.bootstrap], {
    env: { OTTLA_PROFILE: "" },
  })
  expect(!(await isEmpty()), "the session has ended before the fail-back")
  await b.admin.createPartitions([{ name: "wider", count: 2 }])
  await a.mirror(...start)
  await until("the session has ended", isEmpty)
  await a.mirror("promote", "west")
  return first.stdout + first.stderr + (await a.mirror("describe", "west"))
}

export const failBackAfterChanges: Check = {
  name: "mirror-apart",
  about: "fail-back after both clusters have changed, with MinIO",
  needsBroker: false,
  async run() {
    const s3 = await S3Server.start("minio")
    const a = new Cluster(await startOttla({ ...settings, ...s3.brokerSettings() }))
    const b = new Cluster(await startOttla(settings))
    try {
      for (const story of Object.values(stories)) await story.before(a)
      await b.mirror("create", "east", "--source", a.bootstrap, "--set", "mirror.topic.properties.exclude=retention.*")
      await b.mirror("start", "east")
      await b.catchUp("east", a)
      await until(
        "the group and the ACL are copied",
        async () => (await b.billing()) === 100 && (await b.admin.describeAcls()).length === 1,
      )
      await b.mirror("stop", "east", "--yes")
      for (const story of Object.values(stories)) await story.apart(a, b)
      const output = await failBack(a, b)
      const lines: string[] = []
      for (const [name, story] of Object.entries(stories)) lines.push(`${name}: ${await story.after(a, b, output)}`)
      return lines.join("\n")
    } finally {
      await Promise.all([a.broker.kill(), b.broker.kill(), a.client.close(), b.client.close(), s3.kill()])
    }
  },
}
