/** Checks exact mirroring with Apache Kafka and Ottla as sources, and with a Java consumer group that moves. */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { kafkaVersion, startKafka } from "../kafka.js"
import { expect, expectEqual, temporaryDirectory } from "../work.js"
import { oldKafkaVersion, startOldKafka } from "./old-kafka.js"
import { securedMirror } from "./secured.js"
import { brokerSettings, expectEachOnce, expectSameLogs, numbered, Site, startOttla } from "./steps.js"

const withAcls = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "allow.everyone.if.no.acl.found": "true",
}
const acl = { principal: "User:alice", operation: "read", resourceType: "group", resourceName: "alices" } as const

const refusalOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "accepted",
    (error: { code: string }) => error.code,
  )

/** Returns the committed values of "orders". */
async function fillKafka(source: Site): Promise<string[]> {
  await source.createTopic("orders", 2, { "retention.ms": "-1", "min.insync.replicas": "1" })
  await source.createTopic("trimmed", 1)
  await source.createTopic("table", 1, {
    "cleanup.policy": "compact",
    "segment.ms": "100",
    "min.cleanable.dirty.ratio": "0.01",
  })
  await source.admin.createAcls([acl])
  await source.send("table", numbered("key", 100))
  await source.send("table", numbered("key", 50))
  await source.send("trimmed", numbered("old", 100))
  await source.admin.deleteRecords([{ topic: "trimmed", partition: 0, before: 37n }])
  const sent: string[] = []
  for (const compression of ["none", "gzip", "snappy", "lz4", "zstd"] as const) {
    sent.push(...numbered(compression, 200))
    await source.send("orders", numbered(compression, 200), { compression })
  }
  const producer = source.client.producer({ transactionalId: "booking" })
  for (const end of ["abort", "commit"] as const) {
    const transaction = await producer.begin()
    await transaction.sendAll(numbered(end, 50).map((value) => ({ topic: "orders", key: value, value })))
    await transaction[end]()
  }
  await producer.close()
  await source.send("table", ["last-0"])
  await until("the source is compacted", async () => (await source.records("table")).length === 101)
  return [...sent, ...numbered("commit", 50)]
}

const fromKafka: Check = {
  name: "mirror-from-kafka",
  about: `exact mirror, Apache Kafka ${kafkaVersion}`,
  needsBroker: false,
  async run() {
    const kafka = await startKafka(join(temporaryDirectory("mirror"), "data"), {
      ...{ ...brokerSettings, ...withAcls, "transaction.state.log.num.partitions": "1" },
      ...{ "log.cleaner.backoff.ms": "200", "log.cleaner.dedupe.buffer.size": "4000000" },
    })
    let ottla = await startOttla(withAcls)
    const [source, copy] = [new Site(kafka.bootstrap), new Site(ottla.bootstrap)]
    try {
      const sent = await fillKafka(source)
      const counted = await source.count("orders", 500)
      await copy.mirror("create", "east", "--source", source.bootstrap)
      await copy.mirror("start", "east")
      expectEqual(await refusalOf(copy.send("orders", ["local-0"])), "INVALID_REQUEST", "a write to the copy")

      let isKilling = true
      const sending = (async () => {
        for (let round = 0; isKilling; round++) {
          sent.push(...numbered(`round${round}`, 20))
          await source.send("orders", numbered(`round${round}`, 20), { linger: 20 })
        }
      })()
      for (let kills = 0; kills < 2; kills++) {
        const endOf = async () =>
          (await copy.admin.mirrors.describe("east")).mirroredTopics[0]!.partitions[0]!.mirroredOffset
        const before = await endOf()
        await until("records arrive", async () => ((await endOf()) ?? 0) > (before ?? 0))
        await ottla.kill()
        ottla = await BrokerProcess.start(ottla.options)
      }
      isKilling = false
      await sending
      await copy.catchUp("east", source)
      const bytes = await expectSameLogs(source, copy, { orders: 2, trimmed: 1, table: 1 })
      expect((await copy.mirror("describe", "east")).startsWith("Lost if the source fails now: no record"), "describe")

      expectEqual(await source.mirror("list"), "no mirrors\n", "the mirrors of Apache Kafka")
      expect(!/InvalidRequestException|Unexpected api key/.test(kafka.output), "Apache Kafka got a request of Ottla")

      const early = await copy.mirror("fence", "east", "--yes").catch((error: Error) => error.message)
      expect(early.includes("has no ACL in the source"), `a fence that would refuse the mirror: ${early}`)
      await copy.mirror("promote", "east")
      const [table] = await copy.admin.describeConfigs([{ type: "topic", name: "table", keys: ["cleanup.policy"] }])
      expectEqual(table!.error ?? table!.configs[0]!.value, "compact", "the policy of the copy")
      expectEqual(await copy.admin.describeAcls(), await source.admin.describeAcls(), "the ACLs")
      await copy.mirror("fence", "east", "--yes")
      await until("the source is read-only", async () => (await source.admin.describeAcls()).length === 4)
      expectEqual(await refusalOf(source.send("orders", ["late-0"])), "TOPIC_AUTHORIZATION_FAILED", "a late write")
      await copy.send("orders", numbered("moved", 100))
      sent.push(...numbered("moved", 100))
      expectEachOnce([...counted, ...(await copy.count("orders", sent.length - counted.length))], sent)
      return `${bytes} bytes equal after 2 kills; the group has counted each of ${sent.length} records once`
    } finally {
      await Promise.all([ottla.kill(), kafka.kill(), source.client.close(), copy.client.close()])
    }
  },
}

const fromOldKafka: Check = {
  name: "mirror-from-old-kafka",
  about: `exact mirror, Apache Kafka ${oldKafkaVersion}`,
  needsBroker: false,
  async run() {
    const [kafka, ottla] = await Promise.all([startOldKafka(), startOttla()])
    const [source, copy] = [new Site(kafka.bootstrap), new Site(ottla.bootstrap)]
    try {
      await source.createTopic("orders", 2, { "retention.ms": "-1", "segment.bytes": "100000" })
      await source.createTopic("format1", 1, { "message.format.version": "0.10.2" })
      const sent = numbered("order", 1000)
      await source.send("orders", sent, { compression: "lz4" })
      for (const compression of ["none", "gzip", "snappy", "lz4"] as const)
        await source.send("format1", numbered(compression, 100), { compression, idempotent: false })
      const counted = await source.count("orders", 400)
      await copy.mirror("create", "old", "--source", source.bootstrap)
      await copy.mirror("start", "old")
      await source.createTopic("later", 1)
      await source.send("later", numbered("later", 10))
      await until("the new topic is found", async () =>
        (await copy.admin.listTopics()).some(({ name }) => name === "later"),
      )
      await copy.catchUp("old", source)
      const bytes = await expectSameLogs(source, copy, { orders: 2, later: 1 })
      expectEqual((await source.log("format1", 0)).bytes[16], 1, "the format in the source")
      expectEqual(await copy.records("format1"), await source.records("format1"), "the converted records")
      const converted = (await copy.records("format1")).map((line) => line.split(" "))
      const values = ["none", "gzip", "snappy", "lz4"].flatMap((compression) => numbered(compression, 100))
      expectEqual(
        converted.map(([, offset, , key, value]) => `${offset} ${key} ${value}`).sort(),
        values.map((value, offset) => `${offset} ${value} ${value}`).sort(),
        "the records of format 1",
      )
      await copy.mirror("promote", "old")
      expectEachOnce([...counted, ...(await copy.count("orders", 600))], sent)
      return `${bytes} bytes equal; 400 records of format 1 at their offsets; each of 1000 records counted once`
    } finally {
      await Promise.all([ottla.kill(), kafka.kill(), source.client.close(), copy.client.close()])
    }
  },
}

const failBack: Check = {
  name: "mirror-fail-back",
  about: `exact mirror between two Ottlas, Java consumer ${kafkaVersion}`,
  needsBroker: false,
  async run() {
    let [first, second] = await Promise.all([startOttla(), startOttla()])
    const [east, west] = [new Site(first.bootstrap), new Site(second.bootstrap)]
    try {
      await east.createTopic("orders", 1)
      await east.send("orders", numbered("before", 300))
      const counted = await east.count("orders", 200)
      await west.mirror("create", "east", "--source", east.bootstrap)
      await west.mirror("start", "east")
      await west.catchUp("east", east)
      await until("the group is copied", async () => (await west.admin.listGroupOffsets("counter"))[0]?.offset === 200n)
      await west.mirror("pause", "east")
      await east.send("orders", numbered("lost", 100))
      await first.kill()

      expect((await west.mirror("stop", "east", "--dry-run")).includes("lower bound"), "the loss must be uncertain")
      await west.mirror("stop", "east", "--yes")
      await west.send("orders", numbered("during", 200))
      counted.push(...(await west.count("orders", 150)))

      first = await BrokerProcess.start(first.options)
      // A consumer that has not moved. Its offset belongs to records that the other cluster does not have.
      await east.admin.alterGroupOffsets("counter", [{ topic: "orders", partition: 0, offset: 400n }])
      await east.mirror("create", "west", "--source", west.bootstrap)
      await east.mirror("start", "west", "--fail-back", "--yes")
      await east.catchUp("west", west)
      await expectSameLogs(west, east, { orders: 1 })
      await east.mirror("promote", "west")
      await east.send("orders", numbered("after", 50))
      counted.push(...(await east.count("orders", 200)))
      expectEachOnce(counted, [...numbered("before", 300), ...numbered("during", 200), ...numbered("after", 50)])

      const { dataDirectory } = first.options
      const files = readdirSync(dataDirectory, { recursive: true, withFileTypes: true })
      const saved = files
        .filter((file) => file.isFile() && /diverged/.test(join(file.parentPath, file.name)))
        .map((file) => readFileSync(join(file.parentPath, file.name), "latin1"))
      expectEqual(new Set(saved.join("").match(/lost-\d+(?=.lost)/gs)).size, 100, "the saved records that differ")
      return "each of 550 records counted once over two moves; 100 records that differ are saved"
    } finally {
      await Promise.all([first.kill(), second.kill(), east.client.close(), west.client.close()])
    }
  },
}

export const exactMirrorChecks = [fromKafka, fromOldKafka, failBack, securedMirror]
