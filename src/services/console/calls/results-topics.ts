/** Finds the topics with the outcomes of queues. A user's topic can have such a name too, so their setting decides. */
import {
  allows,
  describableTopics,
  quickAdmin,
  type TopicMetadata,
  withoutResult,
} from "../../../client/admin/diagnosis/inquirer.js"
import { resultsOfSetting } from "../../../core/config/results-topics.js"
import type { UserClients } from "../handler.js"

/** Leaves out those whose settings cannot be read. */
export async function resultsTopicsAmong(clients: UserClients, topics: readonly TopicMetadata[]): Promise<Set<string>> {
  // A name that is derived from an unusual group ends in a hash.
  const names = topics.map(({ name }) => name!).filter((name) => /\.results(?:-[\da-f]{1,8})?$/.test(name))
  const resources = ((await describableTopics(clients, names).catch(withoutResult)) ?? [])
    .filter((each) => allows(each.topicAuthorizedOperations, "describeConfigs"))
    .map(({ name }) => ({ type: "topic", name: name!, keys: [resultsOfSetting] }) as const)
  const found = resources.length === 0 ? [] : await quickAdmin(clients).describeConfigs(resources).catch(withoutResult)
  return new Set(
    found?.flatMap((each) =>
      each.error === undefined && each.configs.some(({ name, value }) => name === resultsOfSetting && value)
        ? each.name
        : [],
    ),
  )
}
