/**
 * Refuses Kafka's dead letters for a group while a broker does not know them, and warns if such a broker returns.
 *
 * As the leader of a partition, it would give up records without a letter.
 */
import { kafkaLetterSettings, kafkaLettersLevel, kafkaLetterTopic } from "../../../core/config/kafka-letters.js"
import { type BrokerRegistration, configKey, type MetadataImage, resourceTypes } from "../../metadata/image.js"

type Broker = Pick<BrokerRegistration, "brokerId" | "features">

const writesLetters = ({ features }: Broker): boolean =>
  features.some(({ name, maxSupportedVersion }) => name === "share.version" && maxSupportedVersion >= kafkaLettersLevel)

/** Why a resource cannot change its own settings from `previous` to `values`. Fenced brokers count: they may return. */
export function letterSupportProblem(
  { brokers }: MetadataImage,
  values: ReadonlyMap<string, string>,
  previous: ReadonlyMap<string, string>,
): string | undefined {
  const topic = kafkaLetterTopic(values)
  if (topic === undefined || topic === kafkaLetterTopic(previous)) return undefined
  const older = [...brokers.values()].find((broker) => !writesLetters(broker))
  if (older === undefined) return undefined
  return `${kafkaLetterSettings.topic} cannot be set, because broker ${older.brokerId} has an earlier version and would write no dead letters. Upgrade it, or remove it from the cluster.`
}

export function letterSupportWarning({ configs }: MetadataImage, broker: Broker): string | undefined {
  if (writesLetters(broker)) return undefined
  const prefix = configKey(resourceTypes.group, "")
  const [key] = [...configs].find(([, own]) => kafkaLetterTopic(own) !== undefined) ?? []
  if (key === undefined) return undefined
  return `broker ${broker.brokerId} has an earlier version that ignores ${kafkaLetterSettings.topic}, so it gives up records of the group ${key.slice(prefix.length)} without a dead letter`
}
