/** Moves a share group with the dead letters of KIP-1191 from Apache Kafka to Ottla and back. */
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { kafkaVersion } from "../kafka.js"
import { alter, createTopics, expectLetters, groupSettings, jobs, letterTopic } from "../share/letter-steps.js"
import { rejectJob, topicSettings } from "../share/letter-steps.js"
import { expectEqual } from "../work.js"
import type { Site } from "./steps.js"
import { startRunner, withKafkaAndOttla } from "./translated-steps.js"

const often = ["mirror.groups.refresh.interval.ms=500", "mirror.metadata.refresh.interval.ms=500"].flatMap((each) => [
  "--set",
  each,
])

async function untilSame(destination: Site, name: string): Promise<void> {
  let output = ""
  const isSame = async (): Promise<boolean> => {
    output = await destination.mirror("compare", name).catch(String)
    return output.includes("No difference was found")
  }
  await until(`the mirror ${name} has no differences`, isSame, { everyMs: 500 }).catch((error: Error) => {
    throw new Error(`${error.message}: ${output}`)
  })
}

export const mirroredLetters: Check = {
  name: "mirror-dead-letters",
  about: `the dead letters of a share group and their settings, from Apache Kafka ${kafkaVersion} to Ottla and back`,
  needsBroker: false,
  run: () =>
    withKafkaAndOttla(async (kafka, ottla) => {
      await createTopics(kafka.admin, topicSettings)
      await alter(kafka.admin, "group", jobs, groupSettings)
      await rejectJob(kafka.client, kafka.bootstrap, "first")
      await expectLetters(kafka.client, ["first"])
      await ottla.mirror("create", "old", "--source", kafka.bootstrap, ...often)
      await ottla.mirror("start", "old")
      await untilSame(ottla, "old")
      await ottla.mirror("promote", "old")
      await rejectJob(ottla.client, ottla.bootstrap, "moved")
      await expectLetters(ottla.client, ["first", "moved"])

      const removed = Object.fromEntries(Object.keys(groupSettings).map((name) => [name, null]))
      expectEqual(await alter(kafka.admin, "group", jobs, removed), undefined, "the refusal")
      await kafka.admin.deleteTopics([letterTopic])
      await kafka.mirror(
        "create",
        "back",
        "--source",
        ottla.bootstrap,
        ...often,
        "--set",
        "mirror.mm2.topics.enable=false",
      )
      const runner = startRunner(kafka, "back")
      await runner.until("it runs", () => runner.output.includes("is running"))
      await kafka.mirror("start", "back")
      await untilSame(kafka, "back")
      await kafka.mirror("promote", "back")
      await runner.stop()
      await rejectJob(kafka.client, kafka.bootstrap, "back")
      await expectLetters(kafka.client, ["first", "moved", "back"])
      return "compare found no differences in each direction, and the group got its next letter in the new cluster"
    }),
}
