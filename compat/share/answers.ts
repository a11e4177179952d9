/** The check `share-answers`: the same steps give the same deliveries, counts and errors on Ottla and Apache Kafka. */
import { compareAnswers } from "../answers/comparison.js"
import type { KnownDifference } from "../answers/differences.js"
import type { Check } from "../check.js"
import { type Address, withClient } from "../../verify/harness/wire-client.js"
import { kafkaVersion } from "../kafka.js"
import { deliveryScenarios } from "./delivery-scenarios.js"
import { sessionScenarios } from "./session-scenarios.js"
import { createQueue, joinGroup, newMemberId, shareSettings } from "./setup.js"

const withoutTexts = (answer: string): string => answer.replaceAll(/"errorMessage":"[^"]*"/g, "")

const differences: readonly KnownDifference[] = [
  {
    reason: "Ottla has its own texts of errors",
    matches: ({ ottla, kafka }) => withoutTexts(ottla) === withoutTexts(kafka),
  },
  {
    // Kafka delivers the whole batch that contains the start of the log, if the group has read records before it.
    reason: "Ottla delivers no deleted records",
    matches: ({ label, ottla, kafka }) =>
      label.endsWith("a: after the deletion") && ottla.includes('"12-19x1"') && kafka.includes('"10-19x1"'),
  },
  {
    // Kafka fails with an exception, and the whole request gets UNKNOWN_SERVER_ERROR.
    reason: "Ottla refuses only the partitions of an unknown topic",
    matches: ({ label, ottla, kafka }) =>
      label.endsWith("other: an unknown topic") && ottla.includes('"100 0"') && kafka.includes('"errorCode":-1'),
  },
]

/** The first member makes the broker create and load its internal topics. */
const prepare = (address: Address) =>
  withClient(address, async (client) => joinGroup(client, await createQueue(client, "first"), newMemberId()))

export const shareAnswers: Check = {
  name: "share-answers",
  about: `Apache Kafka ${kafkaVersion}: the same steps of share groups must have the same results`,
  needsBroker: false,
  run: () =>
    compareAnswers({
      scenarios: [...deliveryScenarios, ...sessionScenarios],
      settings: { ...shareSettings, "transaction.state.log.num.partitions": "1" },
      differences,
      prepare,
      atOnce: 4,
    }),
}
