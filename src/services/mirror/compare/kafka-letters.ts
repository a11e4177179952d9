/**
 * Finds share groups that get Kafka's dead letters (KIP-1191) in the source, and would get none here.
 *
 * Equal settings of the group are not enough: the letters also depend on their topic and on the brokers.
 */
import type { Admin } from "../../../client/admin/admin.js"
import { isNotFound } from "../../../client/cluster/routing.js"
import { kafkaLettersLevel, kafkaLetterTopicProblem } from "../../../core/config/kafka-letters.js"
import type { Comparing } from "./subject.js"

/** Undefined: the resource does not exist. Errors: those of the admin client. */
export async function settingsOf(admin: Admin, type: "topic" | "broker" | "group", name: string) {
  const found = (await admin.describeConfigs([{ type, name }]))[0]!
  if (isNotFound(found.error)) return undefined
  if (found.error !== undefined) throw found.error
  return (setting: string) => found.configs.find((each) => each.name === setting)?.value
}

/** Why the cluster writes no letters to the topic. Null: it does. Errors: those of the admin client. */
async function problemIn(admin: Admin, topic: string): Promise<string | null> {
  const level = (await admin.describeFeatures()).find(({ name }) => name === "share.version")?.level ?? 0
  if (level < kafkaLettersLevel && !(await admin.capabilities()).isOttla)
    return `Apache Kafka needs the feature share.version=${kafkaLettersLevel}`
  const { brokers } = await admin.describeCluster()
  const ofBroker = await settingsOf(admin, "broker", String(brokers[0]!.id))
  return kafkaLetterTopicProblem(topic, await settingsOf(admin, "topic", topic), (name) => ofBroker?.(name)) ?? null
}

/** `groups`: the ids by their dead-letter topic here. */
export async function compareKafkaLetters(
  { subject, found }: Comparing,
  groups: ReadonlyMap<string, readonly string[]>,
): Promise<void> {
  for (const [topic, groupIds] of groups) {
    const what = `settings for the dead letters in ${topic}`
    const problem = await found.reading(what, problemIn(subject.destination, topic), false)
    if (!problem || (await found.reading(what, problemIn(subject.source, topic), false))) continue
    // Ottla keeps such records until their letters can be stored.
    const isHarmful = !(await subject.destination.capabilities()).isOttla
    for (const groupId of groupIds)
      found.add("group-setting", groupId, `it would get no dead letters here: ${problem}`, isHarmful)
  }
}
