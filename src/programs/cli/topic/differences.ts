/** Compares an existing topic with the one that a command was asked to create. */
import type { Admin, NewTopic } from "../../../client/index.js"

/** Returns a text for each wish that the topic does not meet. What the user may not read is left out. */
export async function differencesOf(admin: Admin, wanted: NewTopic): Promise<string[]> {
  const { name, configs = {} } = wanted
  const keys = Object.keys(configs)
  const [[topic], [settings]] = await Promise.all([
    admin.describeTopics([name]),
    keys.length === 0 ? [] : admin.describeConfigs([{ type: "topic", name, keys }]),
  ])
  const partitions = topic === undefined || topic.error !== undefined ? undefined : topic.partitions
  const entries = settings === undefined || settings.error !== undefined ? [] : settings.configs
  const pairs = [
    ["partitions", partitions?.length, wanted.partitions],
    ["replicas", partitions?.[0]?.replicas.length, wanted.replicationFactor],
    ...entries.map((entry) => [entry.name, entry.value ?? "", configs[entry.name]] as const),
  ] as const
  return pairs
    .filter(
      ([, present, wish]) => present !== undefined && wish !== undefined && !isSame(String(present), String(wish)),
    )
    .map(([what, present, wish]) => `${what} ${present}, not ${wish}`)
}

/** A broker can return a value in another form, such as 0.5 for 0.50, or a list without its spaces. */
function isSame(present: string, wish: string): boolean {
  const plain = (text: string): string => text.replaceAll(" ", "").toLowerCase()
  return plain(present) === plain(wish) || Number.parseFloat(present) === Number(wish)
}
