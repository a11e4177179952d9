/** Counts the open dead letters of groups: in `GROUP.dead-letters`, and in the topics that their settings name. */
import { kafkaLetterSettings } from "../../../core/config/kafka-letters.js"
import { defaultDeadLetterTopic, lettersSetting } from "../../../core/config/letter-topics.js"
import type { Admin } from "../admin.js"
import type { DetailedGroup } from "../group-details.js"
import { allows, answerMsMax, type Inquirer, quickAdmin, withoutResult } from "./inquirer.js"
import { readLogs } from "./logs.js"
import type { OpenLetters } from "./types.js"

/** `admin` is that of a client, which can read records. */
export type LetterReader = Inquirer & { readonly admin: Admin }

type NamedGroup = DetailedGroup & { readonly groupId: string }
type Source = Pick<OpenLetters, "group" | "topic">

/** Each count needs a consumer. */
const countedAtOnce = 5
/** No further count begins after this time. */
const countingMsMax = 5_000

/** Reads at most `max` letters of each topic. Topics that the user may not read are left out. Errors: ClientError. */
export async function openLettersOf(
  clients: LetterReader,
  groups: readonly NamedGroup[],
  max: number,
  onlyTopic?: string,
): Promise<OpenLetters[]> {
  const { clock } = clients.env
  const sources = await sourcesOf(clients, groups, onlyTopic)
  const endMs = clock.monotonicMs() + countingMsMax
  const countIn = async ({ group, topic }: Source): Promise<OpenLetters> => {
    const letters =
      clock.monotonicMs() < endMs
        ? await clients.admin.countDeadLetters({ group, deadLetterTopic: topic }, max, { timeout: answerMsMax })
        : undefined
    const count = [...(letters?.counts.values() ?? [])].reduce((sum, each) => sum + each, 0)
    return { group, topic, count, hasMore: letters?.hasMore ?? true }
  }
  const found: OpenLetters[] = []
  for (let at = 0; at < sources.length; at += countedAtOnce)
    found.push(...(await Promise.all(sources.slice(at, at + countedAtOnce).map(countIn))))
  return found.filter(({ count, hasMore }) => count > 0 || hasMore)
}

/** Returns the dead-letter topics that are not known to be empty. */
async function sourcesOf(clients: Inquirer, groups: readonly NamedGroup[], onlyTopic?: string): Promise<Source[]> {
  const sources = groups.map(({ groupId: group }): Source => ({ group, topic: defaultDeadLetterTopic(group) }))
  const resources = groups
    .filter(({ details }) => allows(details.authorizedOperations, "describeConfigs"))
    .map(
      ({ groupId }) => ({ type: "group", name: groupId, keys: [lettersSetting, kafkaLetterSettings.topic] }) as const,
    )
  const admin = quickAdmin(clients)
  // Brokers with share groups have settings of groups.
  const hasNames =
    resources.length > 0 &&
    (groups.some(({ type }) => type === "share") || (await admin.capabilities().catch(withoutResult))?.isOttla)
  for (const own of hasNames ? await admin.describeConfigs(resources) : []) {
    for (const topic of new Set(own.error === undefined ? own.configs.map(({ value }) => value?.trim()) : []))
      if (topic && topic !== defaultDeadLetterTopic(own.name)) sources.push({ group: own.name, topic })
  }
  const logs = await readLogs(
    clients,
    sources.map(({ topic }) => topic).filter((topic) => topic === (onlyTopic ?? topic)),
  )
  return sources.filter(({ topic }) =>
    logs.get(topic)?.some(({ mayRead, start, end }) => mayRead && (end < 0 || end > start)),
  )
}
