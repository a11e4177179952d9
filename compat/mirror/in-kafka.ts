/** Checks that Apache Kafka loads the metadata and the logs of a cluster that has mirrored another one. */
import type { KafkaProcess } from "../../verify/harness/kafka-process.js"
import type { Check } from "../check.js"
import { startKafka } from "../kafka.js"
import { replayJournalOf } from "../killed-directory.js"
import { expectEqual } from "../work.js"
import { expectEachOnce, numbered, Site, startOttla } from "./steps.js"

export const mirroredDirectory: Check = {
  name: "mirror-in-kafka",
  about: "Apache Kafka starts on the data directory of a stopped mirror",
  needsBroker: false,
  async run() {
    const brokers = await Promise.all([startOttla(), startOttla()])
    const sites = brokers.map(({ bootstrap }) => new Site(bootstrap))
    const [source, copy] = sites as [Site, Site]
    let kafka: KafkaProcess | undefined
    try {
      await source.createTopic("orders", 2)
      await source.send("orders", numbered("mirrored", 50))
      await copy.admin.mirrors.create({ name: "east", settings: { "bootstrap.servers": source.bootstrap } })
      await copy.admin.mirrors.start("east")
      await copy.admin.mirrors.promote("east")
      await copy.send("orders", numbered("local", 50))
      const records = await copy.records("orders")
      // Without a clean stop, Apache Kafka also reads the record that resets the producers.
      await brokers[1].kill()
      await replayJournalOf(brokers[1].options.dataDirectory)
      kafka = await startKafka(brokers[1].options.dataDirectory)
      const inKafka = new Site(kafka.bootstrap)
      sites.push(inKafka)
      expectEqual(await inKafka.records("orders"), records, "the records in Apache Kafka")
      await inKafka.send("orders", numbered("kafka", 10))
      const sent = [...numbered("mirrored", 50), ...numbered("local", 50), ...numbered("kafka", 10)]
      expectEachOnce(await inKafka.count("orders", sent.length), sent)
      return `${sent.length} records`
    } finally {
      await Promise.all(sites.map(({ client }) => client.close()))
      await Promise.all([kafka?.kill(), ...brokers.map((broker) => broker.kill())])
    }
  },
}
