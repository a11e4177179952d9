/** Moves topics and a queue from Apache Kafka to Ottla and back, and checks their settings and a deleted key. */
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { expectEqual } from "../work.js"
import type { Site } from "./steps.js"
import { contents, startRunner, withKafkaAndOttla } from "./translated-steps.js"

type Values = Readonly<Record<string, string>>

const dayMs = 86_400_000
const stamped: Values = { "message.timestamp.type": "LogAppendTime" }
const planned: Values = { "message.timestamp.after.max.ms": String(2 * dayMs) }
const table: Values = {
  "cleanup.policy": "compact",
  "delete.retention.ms": "500",
  "segment.ms": "200",
  "min.cleanable.dirty.ratio": "0.01",
}

async function setForQueue({ admin }: Site, values: Values): Promise<Values> {
  const changes = Object.entries(values).map(([name, value]) => ({ name, value }))
  await admin.incrementalAlterConfigs([{ type: "group", name: "workers", changes }])
  return values
}

const expectSettings = ({ admin }: Site, type: "topic" | "group", name: string, wanted: Values): Promise<unknown> =>
  until(`the ${type} ${name} has ${JSON.stringify(wanted)}`, async () => {
    const found = (await admin.describeConfigs([{ type, name, keys: Object.keys(wanted) }]))[0]!
    return (
      found.error === undefined &&
      found.configs.length > 0 &&
      found.configs.every((each) => each.value === wanted[each.name])
    )
  })

const keysOf = async (site: Site): Promise<string> =>
  [...new Set((await contents(site, "table")).flat().map((text) => text.split(" ")[1]))].join(" ")

export const copiedSettings: Check = {
  name: "mirror-settings",
  about: "settings and deleted keys, from Apache Kafka to Ottla and back",
  needsBroker: false,
  run: () =>
    withKafkaAndOttla(async (kafka, ottla) => {
      await kafka.createTopic("stamped", 1, stamped)
      await kafka.createTopic("table", 1, table)
      await kafka.send("table", ["a", "b", "c"])
      const first = await setForQueue(kafka, { "share.isolation.level": "read_committed" })
      await ottla.mirror("create", "old", "--source", kafka.bootstrap)
      await ottla.mirror("start", "old")
      await ottla.mirror("promote", "old")
      await expectSettings(ottla, "topic", "stamped", stamped)
      await expectSettings(ottla, "group", "workers", first)

      await using producer = ottla.client.producer()
      await ottla.createTopic("planned", 1, planned)
      await producer.send({ topic: "planned", value: "tomorrow", timestamp: Date.now() + dayMs })
      await producer.send({ topic: "stamped", value: "moved" })
      await producer.send({ topic: "table", key: "a", value: null })
      const second = await setForQueue(ottla, { "share.auto.offset.reset": "earliest" })
      await until("the tombstone is gone", async () => {
        await producer.send({ topic: "table", key: "z", value: "z" })
        return (await keysOf(ottla)) === "b c z"
      })

      await kafka.mirror("create", "back", "--source", ottla.bootstrap)
      const runner = startRunner(kafka, "back")
      await runner.until("it runs", () => runner.output.includes("is running"))
      await kafka.mirror("start", "back").catch(String)
      await until("the table is refused", async () =>
        (await kafka.mirror("describe", "back").catch(String)).includes("has 1 key"),
      )
      await kafka.admin.deleteTopics(["table"])
      await kafka.mirror("recover", "back")
      await kafka.mirror("promote", "back")
      await runner.stop()
      expectEqual(await keysOf(kafka), "b c z", "the keys in Apache Kafka")
      for (const [topic, wanted] of Object.entries({ stamped, planned })) {
        expectEqual(await contents(kafka, topic), await contents(ottla, topic), `the records of ${topic}`)
        await expectSettings(kafka, "topic", topic, wanted)
      }
      await expectSettings(kafka, "group", "workers", { ...first, ...second })
      return "2 topics and 1 queue kept their settings, with 1 record for tomorrow; a topic with 1 deleted key was refused, and has the keys b c z after a new copy"
    }),
}
