/** Answers the calls for the settings of topics and brokers. */
import * as v from "valibot"
import type { ConfigEntry, ConfigSource } from "../../../../client/admin/configs.js"
import { allows, answerMsMax, metadataOf } from "../../../../client/admin/diagnosis/inquirer.js"
import { describeConfigs } from "../../../../core/protocol/messages/describe-configs.js"
import type { Handlers, UserClients } from "../../handler.js"
import type { Setting, SettingCalls, SettingSource, SettingsOwner } from "../../shared/settings.js"
import { clusterAllows, topicOperations, untilBrokersShow } from "../brokers.js"
import { refused } from "../requests.js"

/** A text in Kafka's protocol has at most 32,767 bytes, and a character has up to three. */
export const protocolText = v.pipe(v.string(), v.maxLength(10_000))

const owner = { type: v.picklist(["topic", "broker"]), name: v.pipe(protocolText, v.nonEmpty()) }

const sources: Partial<Record<ConfigSource, SettingSource>> = {
  topic: "topic",
  "dynamic-broker": "broker",
  "dynamic-default-broker": "cluster",
  "static-broker": "file",
}

/** Codes in DescribeConfigs: the type of the resource, and the source of its own settings. */
const codes = { topic: { resourceType: 2, ownSource: 1 }, broker: { resourceType: 4, ownSource: 2 } } as const

/** Brokers have these settings of topics in several units, and do not list the larger units as synonyms. */
const inLargerUnits = [
  { name: "retention.ms", from: "log.retention.minutes", unitMs: 60_000 },
  { name: "retention.ms", from: "log.retention.hours", unitMs: 3_600_000 },
  { name: "segment.ms", from: "log.roll.hours", unitMs: 3_600_000 },
  { name: "segment.jitter.ms", from: "log.roll.jitter.hours", unitMs: 3_600_000 },
]

/** Adds the inherited values that only the settings of a broker tell, if the user may read them. */
async function withLargerUnits(clients: UserClients, settings: readonly Setting[]): Promise<readonly Setting[]> {
  const missing = inLargerUnits.filter(({ name }) =>
    settings.some((each) => each.name === name && each.inherited === null),
  )
  if (missing.length === 0 || !(await clusterAllows(clients, "describeConfigs"))) return settings
  const name = String((await metadataOf(clients, [])).brokers[0]?.nodeId)
  const keys = missing.map(({ from }) => from)
  const [broker] = await clients.admin.describeConfigs([{ type: "broker", name, keys }], { timeout: answerMsMax })
  const values = new Map(broker!.error === undefined ? broker!.configs.map((each) => [each.name, each.value]) : [])
  return settings.map((setting) => {
    const found = missing.find((each) => each.name === setting.name && values.get(each.from))
    return found
      ? { ...setting, inherited: String(Math.max(-1, Number(values.get(found.from)) * found.unitMs)) }
      : setting
  })
}

/** Apache Kafka's descriptions are HTML, and Ottla's are Markdown. */
const plainText = (html: string): string =>
  html
    .replace(/<\/?(?:p|br|li|ul|ol)\b[^<>]*>/gi, " ")
    .replace(/<\/?(?:a|b|i|em|strong|code|pre)\b[^<>]*>/gi, "")
    .replaceAll("`", "")
    .replaceAll("&lt;", "<")
    .replaceAll("&gt;", ">")
    .replace(/\s+/g, " ")
    .trim()

function settingOf(entry: ConfigEntry, { type }: SettingsOwner): Setting {
  const { name, isSensitive: isSecret, isReadOnly } = entry
  const source = sources[entry.source] ?? "default"
  const next = entry.synonyms.find((each) => sources[each.source] !== type && each.value !== null)
  const inherited = source !== type ? entry.value : (next?.value ?? null)
  return {
    name,
    value: isSecret ? null : entry.value,
    source,
    inherited: isSecret ? null : inherited,
    isSecret,
    isReadOnly,
    isBoolean: entry.type === "boolean",
    description: plainText(entry.documentation ?? ""),
  }
}

async function entriesOf({ admin }: UserClients, resource: SettingsOwner): Promise<readonly ConfigEntry[]> {
  const options = { includeSynonyms: true, includeDocumentation: true, timeout: answerMsMax }
  const [found] = await admin.describeConfigs([resource], options)
  if (found!.error !== undefined) throw found!.error
  return found!.configs
}

const mayChange = async (clients: UserClients, { type, name }: SettingsOwner): Promise<boolean> =>
  type === "broker"
    ? clusterAllows(clients, "alterConfigs")
    : allows(await topicOperations(clients, name), "alterConfigs")

export const settingHandlers: Handlers<SettingCalls> = {
  "settings.list": {
    kind: "read",
    input: v.strictObject(owner),
    async run(clients, resource) {
      if (resource.type === "broker" && !(await clusterAllows(clients, "describeConfigs")))
        throw refused(403, "the settings of a broker need Describe and DescribeConfigs on the cluster")
      const [entries, may] = await Promise.all([entriesOf(clients, resource), mayChange(clients, resource)])
      const settings = entries.map((entry) => settingOf(entry, resource)).sort((a, b) => (a.name < b.name ? -1 : 1))
      return { settings: await withLargerUnits(clients, settings), mayChange: may }
    },
  },
  "settings.change": {
    kind: "change",
    input: v.strictObject({ ...owner, setting: protocolText, value: v.nullable(protocolText) }),
    async run(clients, { type, name, setting, value }) {
      const [before] = await clients.admin.describeConfigs([{ type, name, keys: [setting] }])
      const old = before!.error === undefined ? before!.configs[0]?.value : undefined
      const change = value === null ? ({ name: setting, operation: "delete" } as const) : { name: setting, value }
      const [changed] = await clients.admin.incrementalAlterConfigs([{ type, name, changes: [change] }])
      if (changed!.error !== undefined) throw changed!.error
      const { resourceType, ownSource } = codes[type]
      await untilBrokersShow(
        clients,
        describeConfigs,
        { resources: [{ resourceType, resourceName: name, configurationKeys: [setting] }] },
        ({ results }) => {
          const now = results[0]?.configs[0]
          if (now === undefined) return true
          if (now.configSource !== ownSource) return value === null
          // The broker may write the value in another form, such as 0.5 for 0.50.
          return value !== null && (now.isSensitive || now.value === value || now.value !== old)
        },
        type === "broker" ? Number(name) : undefined,
      )
      return null
    },
  },
}
