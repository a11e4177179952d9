/** Reduces a response to the parts that the check `security-matrix` compares, and lists the intended differences. */
import { zeroUuid } from "../../src/core/base/ids.js"
import { Errors } from "../../src/core/protocol/errors.js"
import type { KnownDifference } from "../answers/differences.js"

const refusals: readonly unknown[] = [
  Errors.TOPIC_AUTHORIZATION_FAILED,
  Errors.GROUP_AUTHORIZATION_FAILED,
  Errors.CLUSTER_AUTHORIZATION_FAILED,
  Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  Errors.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
]

const comparedFields =
  /(errorCode|authorizedOperations|^name|^topic|topicName|topicId|groupId|transactionalId|resourceName|principalName)$/i
/** Their content does not depend on permissions, and differs between the products. */
const ignoredLists = ["apiKeys", "supportedFeatures", "finalizedFeatures", "configs", "nodes"]

/** Keeps all fields of a refusal. Of other results it keeps errors, names and authorized operations. */
export function comparable(value: unknown, keepsAll = false): unknown {
  if (Buffer.isBuffer(value)) return value.length
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value))
    return value
      .map((each) => JSON.stringify(comparable(each, keepsAll)))
      .filter((text) => text !== "{}")
      .sort()
      .map((text) => JSON.parse(text))
  const { errorCode } = value as { errorCode?: number }
  const isWhole = keepsAll || refusals.includes(errorCode)
  const fields = Object.entries(value).flatMap(([name, inner]): [string, unknown][] => {
    // Kafka's message often contains the whole request with its connection.
    if (name === "errorMessage" && errorCode === Errors.CLUSTER_AUTHORIZATION_FAILED) return []
    if (name === "topicId") return [[name, inner !== zeroUuid]]
    const isList = Array.isArray(inner) && !ignoredLists.includes(name) && typeof inner[0] === "object"
    const kept = isWhole || isList || comparedFields.test(name) ? comparable(inner, isWhole) : []
    return Array.isArray(kept) && kept.length === 0 ? [] : [[name, kept]]
  })
  return Object.fromEntries(fields)
}

export const differences: readonly KnownDifference[] = [
  {
    // Both have allowed the request, and its producer id is wrong.
    reason: "Kafka returns a retriable error if several users verify the same transaction at once",
    matches: ({ label, ottla, kafka }) =>
      /^(Produce|TxnOffsetCommit)/.test(label) && kafka.replace(/"errorCode":(14|15|19)\b/, '"errorCode":49') === ottla,
  },
  {
    reason: "Without `__share_group_state`, Ottla says that there is no coordinator, and Kafka that it is not this one",
    matches: ({ label, ottla, kafka }) =>
      /^\w+ShareGroupState/.test(label) && ottla.replace('"errorCode":15', '"errorCode":16') === kafka,
  },
  {
    reason: "Ottla waits for the automatic creation of a topic, and returns its error",
    matches: ({ label, ottla, kafka }) =>
      label.startsWith("Metadata") && ottla.replace('"errorCode":38', '"errorCode":3') === kafka,
  },
  {
    reason: "Ottla accepts a new login on a connection also if sessions do not expire",
    matches: ({ label, ottla, kafka }) =>
      label.startsWith("SaslHandshake") && ottla === '{"errorCode":33}' && kafka === '{"errorCode":34}',
  },
  {
    reason: "Kafka's controllers declare these APIs, but have no handler for them",
    matches: ({ label, kafka }) =>
      /^Describe(DelegationToken|UserScramCredentials) at the controller/.test(label) && kafka === '{"errorCode":-1}',
  },
  {
    reason: "Ottla repeats the error of UpdateFeatures for each feature",
    matches: ({ label, ottla, kafka }) =>
      label.startsWith("UpdateFeatures") && ottla.replace(',"results":[{"errorCode":95}]', "") === kafka,
  },
  {
    // Kafka fails with an exception: it closes the connection or returns UNKNOWN_SERVER_ERROR for all ACLs.
    reason: "Ottla names the field of a new ACL that is ANY or UNKNOWN",
    matches: ({ label, ottla, kafka }) =>
      label.startsWith("CreateAcls with") &&
      /Invalid \w+ (ANY|UNKNOWN)/.test(ottla) &&
      /"closed"|"errorCode":-1/.test(kafka),
  },
]
