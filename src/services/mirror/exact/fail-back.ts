/** Prepares a fail-back, before the controller changes a topic: saves settings and offsets, marks offsets and ACLs. */
import type { TopicChange } from "../../../client/admin/mirror-requests.js"
import { configOverrides, resourceTypes } from "../../../broker/metadata/image.js"
import { adoptAcls } from "./acls.js"
import { saveOffsets } from "./fail-back-groups.js"
import { failBackKey, type LinkRun, remember } from "./link-run.js"
import { saveValues } from "./saved-values.js"

const policy = "cleanup.policy"

/** `topics`: those that the mirror adds now. Returns them as the controller needs them. */
export async function prepareFailBack(run: LinkRun, topics: readonly TopicChange[]): Promise<TopicChange[]> {
  const names = topics.map(({ name }) => name)
  const existing = names.filter((name) => run.image().topics.has(name))
  await saveSettings(run, existing)
  await saveOffsets(run, existing)
  await adoptAcls(run, names)
  await remember(
    run,
    existing.map((name) => [failBackKey(name), "true"]),
  )
  const policies = await readPolicies(run, existing)
  return topics.map((topic) => {
    const [before, after] = [policies.get(topic.name), topic.settings?.[policy]]
    if (before === undefined || typeof after !== "string") return topic
    // The former policy has removed records that the source has, or the new one will remove records that it lacks.
    return {
      ...topic,
      startsAgain: ["compact", "delete"].some((word) => before.includes(word) !== after.includes(word)),
    }
  })
}

/** Those of the topics, and of all groups. */
export async function saveSettings(run: LinkRun, topics: readonly string[]): Promise<void> {
  const groups = await run.destination.admin.listConfigResources(["group"])
  const settingsOf = (type: "topic" | "group", name: string) => ({
    type,
    name,
    settings: Object.fromEntries(configOverrides(run.image(), resourceTypes[type], name)),
  })
  const all = [
    ...topics.map((name) => settingsOf("topic", name)),
    ...groups.map(({ name }) => settingsOf("group", name)),
  ]
  await saveValues(run, "settings", all, ({ type, name }) => `${type} ${name}`)
}

async function readPolicies({ destination }: LinkRun, topics: readonly string[]): Promise<Map<string, string>> {
  const policies = new Map<string, string>()
  for (const found of await destination.admin.describeConfigs(
    topics.map((name) => ({ type: "topic", name, keys: [policy] })),
  )) {
    if (found.error !== undefined) throw found.error
    policies.set(found.name, found.configs[0]?.value ?? "")
  }
  return policies
}
