/**
 * Stores the source's settings about records, and gives them to a topic when its copying has stopped.
 *
 * The runner is a producer. So until then the topic must keep timestamps, and accept all records that the source has.
 * The settings are in the registry, because `stop` needs neither the source nor a runner.
 */
import { isDeepStrictEqual } from "node:util"
import type { ConfigChange, ConfigEntry } from "../../../client/admin/configs.js"
import { type NameFilter, noTimestampLimit } from "../../../client/admin/mirror-rules.js"
import { isNotFound } from "../../../client/cluster/routing.js"
import { type Alteration, alterAccepted, describeAll, isAboutValue, type Refusal } from "../setting-changes.js"
import type { Link } from "./link.js"
import type { Definition, FinalSettings, Registry } from "./registry.js"
import { settingsOf } from "./settings.js"
import type { Side } from "./side.js"

type Values = Readonly<Record<string, string>>

export const anyTimestamp: Values = {
  "message.timestamp.after.max.ms": noTimestampLimit,
  "message.timestamp.before.max.ms": noTimestampLimit,
}

/** A cluster that does not know one of these settings behaves as with this value. */
const whileCopying: Values = {
  ...anyTimestamp,
  "message.timestamp.type": "CreateTime",
  "confluent.key.schema.validation": "false",
  "confluent.value.schema.validation": "false",
}

export const only = (values: Values, names: readonly string[]): Values =>
  Object.fromEntries(Object.entries(values).filter(([name]) => names.includes(name)))

function changesTo(wanted: Values, present: readonly ConfigEntry[]): ConfigChange[] {
  const presentValue = (name: string) => present.find((each) => each.name === name)?.value ?? whileCopying[name]
  return Object.entries(wanted).flatMap(([name, value]) => (value === presentValue(name) ? [] : [{ name, value }]))
}

/** Returns the changes after which a topic with the `present` settings accepts the runner's records. */
export const changesForCopying = ({ settings }: Link, present: readonly ConfigEntry[]): ConfigChange[] =>
  changesTo(only(whileCopying, settings.recordSettings), present)

/** Writes only what has changed. */
export async function storeFinalSettings(
  { registry, definition: { id }, settings }: Link,
  topics: readonly Pick<FinalSettings, "topic" | "sourceTopic" | "values">[],
): Promise<void> {
  const changed = topics
    .map(
      ({ topic, sourceTopic, values }): FinalSettings => ({
        kind: "settings",
        id,
        topic,
        sourceTopic,
        values: only(values, settings.recordSettings),
      }),
    )
    .filter(({ topic, values }) => !isDeepStrictEqual(registry.finalSettings(id, topic)?.values, values))
  if (changed.length > 0) await registry.write(changed)
}

/**
 * Gives stopped topics their settings, once. After an error that is not about a value, the next call tries again.
 * `hasEnded`: whether no runner writes the records of this topic of the source any more.
 */
export async function applyFinalSettings(
  destination: Side,
  registry: Registry,
  definition: Definition,
  hasEnded: NameFilter,
): Promise<Refusal[]> {
  const due = registry
    .entriesOf(definition.id)
    .filter((entry) => entry.kind === "settings")
    .filter(({ id, sourceTopic }) => hasEnded(sourceTopic) && registry.wanted(id, sourceTopic).state === "stopped")
  const { recordSettings } = settingsOf(definition)
  const described = await describeAll(
    destination.admin,
    "topic",
    due.map(({ topic }) => topic),
  )
  const alterations = described.map(
    (found, index): Alteration => ({
      type: "topic",
      name: found.name,
      changes: changesTo(only(due[index]!.values, recordSettings), found.error === undefined ? found.configs : []),
    }),
  )
  const refusals = (await alterAccepted(destination.admin, alterations)).filter(({ error }) => !isNotFound(error))
  const pending = new Set(refusals.filter(({ error }) => !isAboutValue(error)).map(({ name }) => name))
  const done = due.filter(({ topic }) => !pending.has(topic))
  if (done.length > 0) await registry.write([], done)
  return refusals
}
