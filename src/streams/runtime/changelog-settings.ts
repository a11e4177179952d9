/** Compares the settings of existing changelogs with those that the stores of the topology need. */
import type { InternalTopic } from "../../core/assignment/streams-topology.js"
import type { Admin } from "../../client/admin/admin.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Env } from "../../core/env/env.js"
import { StreamsError } from "../errors.js"
import { segmentKey } from "./changelog-segments.js"

const policyKey = "cleanup.policy"
/** With a shorter time than the store needs, a restore loses entries. */
const timeKeys = ["retention.ms", "min.compaction.lag.ms"]

/** Only this part shows the kind of store: versions of Kafka Streams differ in whether they compact stores of joins. */
const expires = (policy: string): boolean => policy.includes("delete")
const timeOf = (value: string): number => (Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value))

/**
 * Raises times that are too short, and lowers a size of segments that the topic only inherits from the brokers.
 * Settings that cannot be read are accepted.
 * Errors: StreamsError if a changelog belongs to another kind of store.
 */
export async function checkChangelogs(
  env: Env,
  admin: Admin,
  applicationId: string,
  changelogs: readonly InternalTopic[],
): Promise<void> {
  if (changelogs.length === 0) return
  const keys = [policyKey, segmentKey, ...timeKeys]
  const results = await admin
    .describeConfigs(changelogs.map(({ name }) => ({ type: "topic", name, keys })))
    .catch(() => [])
  const unfit = results.flatMap((result, index) => {
    if (result.error !== undefined) return []
    const { name: topic, configs } = changelogs[index]!
    return result.configs.flatMap(({ name, value: found, source }) => {
      const value = configs[name]
      if (found === null || value === undefined) return []
      if (name === policyKey && expires(found) !== expires(value)) throw otherKind(applicationId, topic, found, value)
      const isTooShort = timeKeys.includes(name) && timeOf(found) < timeOf(value)
      const isTooLarge = name === segmentKey && source !== "topic" && Number(found) > Number(value)
      return isTooShort || isTooLarge ? { topic, name, found, value } : []
    })
  })
  for (const { topic, name, found, value } of unfit) {
    const error = await admin
      .incrementalAlterConfigs([{ type: "topic", name: topic, changes: [{ name, value }] }])
      .then(
        ([result]) => result?.error,
        (thrown: unknown) => thrown,
      )
    const setting = `${name} of the topic ${topic}`
    const [change, harm] =
      name === segmentKey
        ? ["lowered", "read that many bytes of outdated changes"]
        : ["raised", "lose entries of its store"]
    if (error === undefined) env.log.log("info", `${setting} was ${change} from ${found} to ${value}`)
    else
      env.log.log("warn", `${setting} is ${found}, so a restore can ${harm}. Set it to ${value}`, {
        error: thrownText(error),
      })
  }
}

const otherKind = (applicationId: string, topic: string, found: string, wanted: string): StreamsError =>
  new StreamsError(
    "STORE_CHANGED",
    `the topic ${topic} has ${policyKey}=${found}, but its store needs ${wanted}. So its entries are probably from ` +
      "another kind of store, with or without windows. To start with an empty store, give it another name and list " +
      `the old one in removedStores. To process all records again, run: ottla streams reset ${applicationId}. ` +
      `If the store has not changed, correct the topic, or set its ${policyKey} in the store's option topicConfigs`,
  )
