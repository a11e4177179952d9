/** Answers the calls for the settings of topics and brokers. */
import * as v from "valibot"
import type { ConfigChange, ConfigSource } from "../../../../client/admin/configs.js"
import { allows, answerMsMax, metadataOf, quickAdmin } from "../../../../client/admin/diagnosis/inquirer.js"
import { switchesTieringOff } from "../../../../client/admin/settings/cleanup-changes.js"
import { type AnnouncedLoss, expiryOf, isAsAnnounced } from "../../../../client/admin/settings/expiry.js"
import { describeSettings, type SettingFacts, valueWithout } from "../../../../client/admin/settings/setting-facts.js"
import { configEntry } from "../../../../core/config/config-tables.js"
import { describeConfigs } from "../../../../core/protocol/messages/describe-configs.js"
import type { Handlers, UserClients } from "../../handler.js"
import { lossOf } from "../../shared/setting-values.js"
import type {
  ChangedValue,
  Setting,
  SettingCalls,
  SettingChange,
  SettingPreview,
  SettingScope,
  SettingSource,
  SettingsOwner,
} from "../../shared/settings.js"
import { clusterAllows, topicOperations, untilBrokersShow } from "../brokers.js"
import { isSame, previewed } from "../previewed.js"
import { accepted, isPassing, refused, sentence } from "../requests.js"

/** A text in Kafka's protocol has at most 32,767 bytes, and a character has up to three. */
export const protocolText = v.pipe(v.string(), v.maxLength(10_000))

const ownerType = v.picklist(["topic", "broker"])

/** By the source of DescribeConfigs, with its code and that of its resource. */
const scopes = {
  topic: { source: "topic", sourceCode: 1, resourceType: 2 },
  broker: { source: "dynamic-broker", sourceCode: 2, resourceType: 4 },
  cluster: { source: "dynamic-default-broker", sourceCode: 3, resourceType: 4 },
} as const

const sources: Partial<Record<ConfigSource, SettingSource>> = {
  topic: "topic",
  "dynamic-broker": "broker",
  "dynamic-default-broker": "cluster",
  "static-broker": "file",
}

const scopeOf = ({ type, name }: SettingsOwner): SettingScope => (type === "broker" && name === "" ? "cluster" : type)

function scopesOf(type: SettingsOwner["type"], name: string): SettingScope[] {
  if (type === "topic" || configEntry(type, name)?.updateMode === "per-broker") return [type]
  // With eligible leader replicas, a cluster has one minimum.
  return name === "min.insync.replicas" ? ["cluster", "broker"] : ["broker", "cluster"]
}

/** Under the name of the setting itself. A value in another unit is reset under that name. */
const storedIn = ({ name, synonyms }: SettingFacts, scope: SettingScope) =>
  synonyms.find((each) => each.name === name && each.source === scopes[scope].source)

function readOnlyBecause({ name, effect, isReadOnly }: SettingFacts): string | null {
  if (effect !== undefined && effect.kind !== "restart") return effect.text
  return isReadOnly ? `${name} cannot be changed while the broker runs` : null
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

function settingOf(facts: SettingFacts, { type }: SettingsOwner): Setting {
  const { name, value, isSensitive: isSecret } = facts
  const places = type === "topic" ? (["topic"] as const) : (["broker", "cluster"] as const)
  const stored = (!facts.isReadOnly && places.find((scope) => storedIn(facts, scope))) || null
  const inherited = stored === null ? (value ?? facts.layers[0]?.value) : valueWithout(facts, scopes[stored].source)
  return {
    name,
    value: isSecret ? null : value,
    source: sources[facts.source] ?? "default",
    inherited: isSecret ? null : (inherited ?? null),
    isSecret,
    readOnlyBecause: readOnlyBecause(facts),
    scopes: scopesOf(type, name),
    stored,
    isStoredIgnored: facts.ignored !== undefined,
    isBoolean: facts.type === "boolean",
    description: plainText(facts.documentation ?? ""),
  }
}

const changeOf = ({ setting: name, value }: SettingChange): ConfigChange =>
  value === null ? { name, operation: "delete" } : { name, value }

function changedValue(owner: string, facts: SettingFacts, change: SettingChange): ChangedValue {
  const scope = scopeOf(change)
  const before = facts.value ?? facts.layers[0]?.value ?? null
  const isOverridden = scope === "cluster" && storedIn(facts, "broker") !== undefined
  const isKept = isOverridden || facts.ignored !== undefined
  const after = isKept ? before : (change.value ?? valueWithout(facts, scopes[scope].source))
  return facts.isSensitive ? { owner, before: null, after: null, isOverridden } : { owner, before, after, isOverridden }
}

/** Why the change is refused, or would do nothing. */
async function obstacleOf({ admin }: UserClients, change: SettingChange, facts: SettingFacts) {
  const { type, name, setting, value } = change
  const stored = storedIn(facts, scopeOf(change))
  if (value === null && stored === undefined) return `No value of ${setting} is stored here.`
  const reason = value === null ? null : readOnlyBecause(facts)
  if (reason !== null) return `This cannot be changed here: ${reason}.`
  const resources = [{ type, name, changes: [changeOf(change)] }]
  const { error } = (await admin.incrementalAlterConfigs(resources, { validateOnly: true, timeout: answerMsMax }))[0]!
  if (error !== undefined && (isPassing(error) || error.code.endsWith("AUTHORIZATION_FAILED"))) throw error
  if (error !== undefined) return sentence(error.message)
  return value !== null && value === stored?.value ? "The setting has this value already." : undefined
}

async function examine(clients: UserClients, change: SettingChange, earlier?: AnnouncedLoss) {
  const { type, name, setting } = change
  const admin = quickAdmin(clients)
  const topicId = type === "topic" ? accepted(await admin.describeTopics([name]))[0]!.topicId : null
  const brokers = name === "" ? (await metadataOf(clients, [])).brokers.map(({ nodeId }) => nodeId) : undefined
  const owners = brokers?.sort((a, b) => a - b).map(String) ?? [name]
  const all = (await Promise.all(owners.map((each) => describeSettings(admin, { type, name: each }, [setting])))).flat()
  if (all.length < owners.length) throw refused(404, `there is no setting ${setting}`)
  const values = all.map((facts, index) => changedValue(owners[index]!, facts, change))
  const obstacle = await obstacleOf(clients, change, all[0]!)
  const changes = obstacle === undefined ? [changeOf(change)] : []
  const expiry = await expiryOf(admin, { type, name }, changes, clients, earlier)
  const { isStricter, effect, announced } = expiry
  const endsTiering = switchesTieringOff(all, changes)
  const losses = [
    isStricter && lossOf(setting, values[0]!.after),
    effect !== undefined && `This change ${effect}.`,
    endsTiering && "The records that are only in the object store are deleted.",
  ].flatMap((text) => text || [])
  const loss = effect !== undefined || endsTiering ? "now" : isStricter ? "later" : "none"
  const delay = all[0]!.effect?.kind === "restart" ? `${all[0]!.effect.text}.` : null
  const preview: SettingPreview = { state: { topicId, values, loss, announced }, obstacle, losses, delay }
  return { preview, expiry }
}

const lossKinds = ["none", "later", "now"] as const

/** Errors: Problem 409 if the change has an obstacle. */
async function isPreviewCurrent(clients: UserClients, change: SettingChange, shown: SettingPreview["state"]) {
  const { preview, expiry } = await examine(clients, change, shown.announced)
  const { topicId, values, loss } = preview.state
  if (!isSame([topicId, values], [shown.topicId, shown.values])) return false
  if (preview.obstacle !== undefined) throw refused(409, preview.obstacle)
  return lossKinds.indexOf(loss) <= lossKinds.indexOf(shown.loss) && isAsAnnounced(expiry, shown.announced)
}

const shownValue = v.nullable(v.string())
const shownState = v.strictObject({
  topicId: shownValue,
  values: v.array(
    v.strictObject({ owner: v.string(), before: shownValue, after: shownValue, isOverridden: v.boolean() }),
  ),
  loss: v.picklist(lossKinds),
  announced: v.strictObject({ atMs: v.pipe(v.number(), v.finite()), recordsMax: v.nullable(v.number()) }),
})

async function applyChange(clients: UserClients, change: SettingChange): Promise<null> {
  const { type, name, setting, value } = change
  const [before] = await clients.admin.describeConfigs([{ type, name, keys: [setting] }])
  const old = before!.error === undefined ? before!.configs[0]?.value : undefined
  accepted(await clients.admin.incrementalAlterConfigs([{ type, name, changes: [changeOf(change)] }]))
  const { resourceType, sourceCode } = scopes[scopeOf(change)]
  await untilBrokersShow(
    clients,
    describeConfigs,
    { resources: [{ resourceType, resourceName: name, configurationKeys: [setting] }] },
    ({ results }) => {
      const now = results[0]?.configs[0]
      if (now?.configSource !== sourceCode) return value === null
      // The broker may write the value in another form, such as 0.5 for 0.50.
      return value !== null && (now.isSensitive || now.value === value || now.value !== old)
    },
    scopeOf(change) === "broker" ? Number(name) : undefined,
  )
  return null
}

const mayChange = async (clients: UserClients, { type, name }: SettingsOwner): Promise<boolean> =>
  type === "broker"
    ? clusterAllows(clients, "alterConfigs")
    : allows(await topicOperations(clients, name), "alterConfigs")

export const settingHandlers: Handlers<SettingCalls> = {
  "settings.list": {
    kind: "read",
    input: v.strictObject({ type: ownerType, name: v.pipe(protocolText, v.nonEmpty()) }),
    async run(clients, resource) {
      if (resource.type === "broker" && !(await clusterAllows(clients, "describeConfigs")))
        throw refused(403, "the settings of a broker need Describe and DescribeConfigs on the cluster")
      const options = { includeDocumentation: true, timeout: answerMsMax }
      const [all, may] = await Promise.all([
        describeSettings(clients.admin, resource, undefined, options),
        mayChange(clients, resource),
      ])
      const settings = all.map((facts) => settingOf(facts, resource)).sort((a, b) => (a.name < b.name ? -1 : 1))
      return { settings, mayChange: may }
    },
  },
  ...previewed("settings.change", {
    input: v.strictObject({
      type: ownerType,
      name: protocolText,
      setting: protocolText,
      value: v.nullable(protocolText),
    }),
    preview: async (clients, change) => (await examine(clients, change)).preview,
    pinned: { state: shownState, holds: isPreviewCurrent },
    apply: applyChange,
  }),
}
