/**
 * Moves a topic and its group from Apache Kafka to Ottla and back, with the commands of docs/operate/migration.md.
 *
 * Java's console consumer is the group. It must get each record exactly once over both moves. A queue must not
 * move while a finished job would run again, and must then continue with its first new job.
 */
import type { Check } from "../check.js"
import { expect, expectEqual } from "../work.js"
import { expectEachOnce, numbered, type Site } from "./steps.js"
import { contents, startRunner, withKafkaAndOttla } from "./translated-steps.js"

const topic = "orders"

/** Adds jobs, takes `count` one by one, and accepts all but that at the offset `left`. Returns their offsets. */
async function work({ client }: Site, added: number, count = added, left?: number): Promise<number[]> {
  await using producer = client.producer()
  for (const value of numbered("job", added)) await producer.send({ topic: "jobs", value })
  await using queue = client.queue({ group: "workers", topics: ["jobs"], from: "earliest" })
  const offsets: number[] = []
  while (offsets.length < count) {
    const [delivery] = await queue.receive({ wait: "60s" })
    expect(delivery !== undefined, "the queue has no job")
    if (Number(delivery.record.offset) !== left) await delivery.accept()
    offsets.push(Number(delivery.record.offset))
  }
  return offsets
}

export const migration: Check = {
  name: "migration",
  about: "from Apache Kafka to Ottla and back",
  needsBroker: false,
  run: () =>
    withKafkaAndOttla(async (kafka, ottla) => {
      const [sent, counted]: [string[], string[]] = [[], []]
      const send = async (site: Site, name: string) => {
        const values = numbered(name, 300)
        await using producer = site.client.producer({ transactionalId: "shop" })
        await producer.transaction((each) => each.sendAll(values.map((value) => ({ topic, key: value, value }))))
        sent.push(...values)
      }
      await kafka.createTopic(topic, 3)
      await kafka.createTopic("jobs", 1)
      await work(kafka, 5, 5, 2)
      await send(kafka, "before")
      await ottla.mirror("create", "old", "--source", kafka.bootstrap)
      await ottla.mirror("start", "old", "--topic", topic, "--topic", "jobs")
      await send(kafka, "during")
      counted.push(...(await kafka.count(topic, 250)))

      await kafka.mirror("create", "back", "--source", ottla.bootstrap)
      const runner = startRunner(kafka, "back")
      await kafka.mirror("start", "back", "--topic", topic).catch(() => {})
      await runner.until("it refuses the cycle", () => runner.output.includes("still copies it from the destination"))
      await kafka.mirror("stop", "back", "--yes")

      const refusal = await ottla.mirror("promote", "old", "--quiet-time", "0ms").then(() => "it has succeeded", String)
      expect(/group workers: \d finished jobs .*would run again/.test(refusal), refusal)
      expectEqual(await work(kafka, 0, 1), [2], "the unfinished job")
      await ottla.mirror("promote", "old")
      const start = Number((await kafka.admin.listShareGroupOffsets("workers"))[0]?.offset)
      expect(start > 0, `Apache Kafka reports the start offset ${start}`)
      // The stop has added a marker at offset 5.
      expectEqual(await work(ottla, 1), [6], "the first job in Ottla")
      await send(ottla, "moved")
      await kafka.mirror("start", "back", "--topic", topic)
      await send(ottla, "returning")
      counted.push(...(await ottla.count(topic, 777)))
      await kafka.mirror("promote", "back")
      await runner.stop()
      const [original, copy] = [await contents(ottla, topic), await contents(kafka, topic)]
      expect(JSON.stringify(original) === JSON.stringify(copy), "the old topic differs from that of Ottla")
      await send(kafka, "returned")
      counted.push(...(await kafka.count(topic, sent.length - counted.length)))
      expectEachOnce(counted, sent)
      return `the group counted ${counted.length} records once each; the queue repeated no job, with the start offset ${start} of 5`
    }),
}
