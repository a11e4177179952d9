/** Makes moves that would lose or change data, with the commands. Each must be refused, or be made complete. */
import { setTimeout as delay } from "node:timers/promises"
import type { MirrorComparison } from "../../src/client/admin/mirror-types.js"
import { versionsOf } from "../../src/services/mirror/compare/schema-merge.js"
import { records } from "../../src/services/registry/records.js"
import { RegistryStore } from "../../src/services/registry/store.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { expect, expectEqual } from "../work.js"
import { numbered, type Site } from "./steps.js"
import { startRunner, withKafkaAndOttla } from "./translated-steps.js"

const now = ["--quiet-time", "0ms"]

async function expectRefusal(work: Promise<unknown>, pattern: RegExp): Promise<void> {
  const text = await work.then(() => "it has succeeded", String)
  expect(pattern.test(text), `expected ${pattern}: ${text}`)
}

async function withRegistry<T>({ client, bootstrap }: Site, use: (store: RegistryStore) => Promise<T>): Promise<T> {
  const store = new RegistryStore(client.cluster.env, { bootstrap })
  return use(store).finally(() => store.close())
}

function register(site: Site, subject: string, id: number): Promise<void> {
  const schema = JSON.stringify({ type: "record", name: subject.replace(/\W/g, ""), fields: [] })
  const record = records.schema({
    subject,
    id,
    schema,
    version: 1,
    schemaType: "AVRO",
    references: [],
    deleted: false,
    metadata: undefined,
    ruleSet: undefined,
  })
  return withRegistry(site, (store) => store.change(() => ({ records: [record], result: undefined })))
}

async function settingOf({ admin }: Site, type: "topic" | "group", name: string, key: string): Promise<unknown> {
  const [found] = await admin.describeConfigs([{ type, name, keys: [key] }])
  return found!.error ?? found!.configs[0]?.value
}

/** The mirror and its topic are named after the mode. */
async function move(source: Site, copy: Site, mode: "exact" | "translated", id: number): Promise<string> {
  const [topic, queue] = [mode, `${mode}-workers`]
  await source.createTopic(topic, 1, { "message.timestamp.type": "LogAppendTime" })
  await source.send(topic, numbered("order", 100))
  await register(source, `${topic}-value`, id)
  const offsets = [{ topic, partition: 0, offset: 97n }]
  for (const group of [`connect-${mode}`, `${mode}-billing`]) await source.admin.alterGroupOffsets(group, offsets)
  await source.admin.incrementalAlterConfigs([
    { type: "group", name: queue, changes: [{ name: "share.isolation.level", value: "read_committed" }] },
  ])
  await until(
    "the queue has its offset",
    async () => !(await source.admin.alterShareGroupOffsets(queue, offsets))[0]!.error,
  )
  await copy.mirror("start", mode, "--topic", topic)

  let [isWriting, sent] = [true, 100]
  const writing = (async () => {
    for (; isWriting; sent++) await Promise.all([source.send(topic, ["slow"]), delay(500)])
  })()
  await expectRefusal(copy.mirror("promote", mode), /producers still write/).finally(() => {
    isWriting = false
  })
  await writing

  const comparison: MirrorComparison = JSON.parse(
    await copy.mirror("promote", mode, "--dry-run", "-o", "json"),
  ).comparison
  const harmful = comparison.differences.filter(({ isHarmful }) => isHarmful).map(({ name }) => name)
  expectEqual(harmful, [], JSON.stringify(comparison))
  await copy.mirror("promote", mode)
  expectEqual((await copy.admin.listGroupOffsets(`connect-${mode}`)).length, 1, "the offsets of the connector")
  expectEqual((await copy.records(topic)).length, sent, "the records")
  const schemas = await withRegistry(copy, (store) => store.read(versionsOf))
  expectEqual(schemas.find(({ subject }) => subject === `${topic}-value`)?.id, id, "the id of the schema")
  expectEqual(await settingOf(copy, "group", queue, "share.isolation.level"), "read_committed", "the queue")
  expectEqual(await settingOf(copy, "topic", topic, "message.timestamp.type"), "LogAppendTime", "the topic")
  return `${mode}: refused a slow producer; moved ${sent} of ${sent} records, schema id ${id}, read_committed and LogAppendTime`
}

async function conflictAndDeletedKey(kafka: Site, ottla: Site): Promise<string> {
  const topic = "table"
  await kafka.createTopic(topic, 1, {
    "cleanup.policy": "compact",
    "segment.ms": "100",
    "delete.retention.ms": "100",
    "min.cleanable.dirty.ratio": "0",
  })
  await kafka.send(topic, ["a", "b", "c"])
  await Promise.all([register(kafka, "table-value", 3), register(ottla, "user", 3)])
  await ottla.mirror("start", "exact", "--topic", topic)
  await expectRefusal(ottla.mirror("promote", "exact", ...now), /the id 3 belongs to another schema/)
  await ottla.mirror("promote", "exact", "--accept", "schema", ...now)
  await using producer = ottla.client.producer()
  await producer.send({ topic, key: "a", value: null })
  const hasKey = async (site: Site): Promise<boolean> =>
    (await site.records(topic)).filter((line) => / a (a|null)$/.test(line)).length > 0
  await until("the tombstone is gone", async () => {
    await Promise.all([ottla.send(topic, ["b"]), delay(300)])
    return !(await hasKey(ottla))
  })
  await kafka.mirror("alter", "translated", "--set", "mirror.allow.nonempty.topics=true")
  const back = await kafka
    .mirror("start", "translated", "--topic", topic)
    .then(() => kafka.mirror("promote", "translated", "--accept", "schema", ...now))
    .then(() => "", String)
  const isDeleted = !(await hasKey(kafka)) || (await kafka.records(topic)).some((line) => line.endsWith(" a null"))
  expect(back === "" ? isDeleted : /deleted/.test(back), `the deleted key is back: ${back}`)
  return `refused 1 conflict of ids; the way back with 1 deleted key ${back === "" ? "deleted it" : "was refused"}`
}

export const promotion: Check = {
  name: "mirror-promotion",
  about: "incomplete moves from and to Apache Kafka",
  needsBroker: false,
  run: () =>
    withKafkaAndOttla(async (kafka, ottla) => {
      await ottla.mirror("create", "exact", "--source", kafka.bootstrap)
      await kafka.mirror("create", "translated", "--source", ottla.bootstrap)
      const runner = startRunner(kafka, "translated")
      try {
        return [
          await move(kafka, ottla, "exact", 1),
          await move(ottla, kafka, "translated", 2),
          await conflictAndDeletedKey(kafka, ottla),
        ].join(". ")
      } finally {
        await runner.stop()
      }
    }),
}
