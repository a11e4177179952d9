/** Writes and checks Kafka's dead letters and their settings, which exist since 0078915. */
import { alter, createTopics, expectLetters, groupSettings, jobs } from "../share/letter-steps.js"
import { rejectJob, topicSettings } from "../share/letter-steps.js"
import { expectEqual } from "../work.js"
import type { DataKind } from "./stage.js"

const kafkaLetters: DataKind = async (old) => {
  await createTopics(old.admin, topicSettings)
  expectEqual(await alter(old.admin, "group", jobs, groupSettings), undefined, "the refusal of the group's settings")
  await rejectJob(old.client, old.cluster.bootstrap, "before")
  await expectLetters(old.client, ["before"])
  return async (now) => {
    await rejectJob(now.client, now.cluster.bootstrap, "upgraded")
    await expectLetters(now.client, ["before", "upgraded"])
  }
}

export const letterData: Readonly<Record<string, DataKind>> = { "Kafka's dead letters": kafkaLetters }
