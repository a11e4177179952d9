/**
 * Moves a topic and its group from Apache Kafka to Ottla and back, with the commands of docs/migration.md.
 *
 * Java's console consumer is the group. It must get each record exactly once over both moves.
 */
import type { Check } from "../check.js"
import { expect } from "../work.js"
import { expectEachOnce, numbered } from "./steps.js"
import { contents, startRunner, withKafkaAndOttla } from "./translated-steps.js"

const topic = "orders"

export const migration: Check = {
  name: "migration",
  about: "from Apache Kafka 4.3.1 to Ottla and back",
  needsBroker: false,
  run: () =>
    withKafkaAndOttla(async (kafka, ottla) => {
      const [sent, counted]: [string[], string[]] = [[], []]
      const send = async (site: typeof kafka, name: string) => {
        const values = numbered(name, 300)
        await using producer = site.client.producer({ transactionalId: "shop" })
        await producer.transaction((each) => each.sendAll(values.map((value) => ({ topic, key: value, value }))))
        sent.push(...values)
      }
      await kafka.createTopic(topic, 3)
      await send(kafka, "before")
      await ottla.mirror("create", "old", "--source", kafka.bootstrap)
      await ottla.mirror("start", "old", "--topic", topic)
      await send(kafka, "during")
      counted.push(...(await kafka.count(topic, 250)))

      await kafka.mirror("create", "back", "--source", ottla.bootstrap)
      const runner = startRunner(kafka, "back")
      await kafka.mirror("start", "back", "--topic", topic).catch(() => {})
      await runner.until("it refuses the cycle", () => runner.output.includes("still copies it from the destination"))
      await kafka.mirror("stop", "back", "--yes")

      await ottla.mirror("promote", "old")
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
      return `the group counted ${counted.length} records once each`
    }),
}
