/** Compares the settings of topics and of groups. */
import type { ConfigEntry } from "../../../client/admin/configs.js"
import { matching, ownedSettings, patternsOf, settingsOfRecords } from "../../../client/admin/mirror-rules.js"
import type { ClientError } from "../../../client/errors.js"
import { kafkaLetterSettings } from "../../../core/config/kafka-letters.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { hasGroupSettings } from "../group-settings.js"
import { compareKafkaLetters } from "./kafka-letters.js"
import type { Comparing, TopicPair } from "./subject.js"

const resourcesPerRequestMax = 200

type IsHarmful = (source: string | null, here: string | null) => boolean
const limitOf = (value: string | null): number => (value === null || Number(value) < 0 ? Infinity : Number(value))
const isLowerHere: IsHarmful = (source, here) => limitOf(here) < limitOf(source)
const isOnlyInSource: IsHarmful = (source) => source === "true"

/** With another value, records are deleted, changed, or delivered although they should not be. */
const aboutData: Readonly<Record<string, IsHarmful>> = {
  "cleanup.policy": (source, here) => patternsOf(here ?? "").some((policy) => !source?.includes(policy)),
  "retention.ms": isLowerHere,
  "retention.bytes": isLowerHere,
  "message.timestamp.type": () => true,
  "confluent.key.schema.validation": isOnlyInSource,
  "confluent.value.schema.validation": isOnlyInSource,
  "share.isolation.level": () => true,
  [kafkaLetterSettings.topic]: (source, here) => Boolean(source) && !here,
}
/** Clients notice these also as defaults of the brokers. Others are compared only if the topic or group sets them. */
const noticed = new Set([...Object.keys(aboutData), ...settingsOfRecords, "max.message.bytes", "delete.retention.ms"])

interface Differing {
  readonly name: string
  readonly source: string | null
  readonly here: string | null
  readonly text: string
}

function differing(sources: readonly ConfigEntry[], own: readonly ConfigEntry[]): Differing[] {
  const isSet = (entry: ConfigEntry | undefined): boolean => entry?.source === "topic" || entry?.source === "group"
  const [from, to] = [sources, own].map((entries) => new Map(entries.map((entry) => [entry.name, entry])))
  return [...new Set([...from!.keys(), ...to!.keys()])].flatMap((name) => {
    const [a, b] = [from!.get(name), to!.get(name)]
    const [source, here] = [a?.value ?? null, b?.value ?? null]
    if (source === here || name.startsWith("mirror.") || !(isSet(a) || isSet(b) || (a && b && noticed.has(name))))
      return []
    return [
      { name, source, here, text: `${name} is ${here ?? "not set"} here and ${source ?? "not set"} in the source` },
    ]
  })
}

type Both =
  | { readonly error: ClientError }
  | { readonly error?: undefined; readonly source: readonly ConfigEntry[]; readonly here: readonly ConfigEntry[] }

async function* readBoth<Item>(
  { subject }: Comparing,
  type: "topic" | "group",
  items: readonly Item[],
  nameOf: (item: Item, side: "source" | "here") => string,
): AsyncIterable<[Item, Both]> {
  for (let at = 0; at < items.length; at += resourcesPerRequestMax) {
    const part = items.slice(at, at + resourcesPerRequestMax)
    const sources = await subject.source.describeConfigs(part.map((item) => ({ type, name: nameOf(item, "source") })))
    const own = await subject.destination.describeConfigs(part.map((item) => ({ type, name: nameOf(item, "here") })))
    for (const [index, item] of part.entries()) {
      const [source, here] = [sources[index]!, own[index]!]
      yield [item, source.error ? source : here.error ? here : { source: source.configs, here: here.configs }]
    }
  }
}

/** Why the two topics may have different records. */
export interface Cleanup {
  readonly compacts: boolean
  readonly deletes: boolean
  /** A fail-back replaces the policy, and therefore copies the topic again. */
  readonly startsAgain: boolean
  /** Whether the retention here can have deleted a record of this age. */
  mayHaveExpired(ageMs: number): boolean
}

function cleanupOf(source: readonly ConfigEntry[], here: readonly ConfigEntry[], takesPolicy: boolean): Cleanup {
  const settingOf = (entries: readonly ConfigEntry[], name: string) =>
    entries.find((each) => each.name === name)?.value ?? null
  const both = [source, here].map((entries) => patternsOf(settingOf(entries, "cleanup.policy") ?? "").sort())
  const policies = both.flat()
  const [bytes, ms] = [limitOf(settingOf(here, "retention.bytes")), limitOf(settingOf(here, "retention.ms"))]
  const deletes = policies.includes("delete")
  return {
    compacts: policies.includes("compact"),
    deletes,
    startsAgain: takesPolicy && String(both[0]) !== String(both[1]),
    mayHaveExpired: (ageMs) => deletes && (bytes < Infinity || ageMs > ms),
  }
}

/** The result lacks the topics whose settings cannot be read. */
export async function compareTopicSettings(
  comparing: Comparing,
  topics: readonly TopicPair[],
): Promise<Map<TopicPair, Cleanup>> {
  const { subject, found, isFailBack } = comparing
  const isExcluded = matching(patternsOf(mirrorText(subject.settings, "mirror.topic.properties.exclude")))
  const replaced = ownedSettings().filter((name) => !name.startsWith("retention."))
  // Ottla shows the settings of validation only where they are set. Apache Kafka does not have them.
  const { isOttla } = await subject.destination.capabilities()
  const later = new Set<string>()
  const cleanups = new Map<TopicPair, Cleanup>()
  for await (const [topic, both] of readBoth(comparing, "topic", topics, (each, side) => each[side].name)) {
    if (both.error !== undefined) {
      found.harm("unread", `settings and records of ${topic.here.name}`, both.error.message)
      continue
    }
    cleanups.set(topic, cleanupOf(both.source, both.here, isFailBack && !isExcluded("cleanup.policy")))
    for (const { name, source, here, text } of differing(both.source, both.here)) {
      const add = (effect: string, isHarmful = false): void =>
        found.add("setting", topic.here.name, text + effect, isHarmful)
      if (isExcluded(name)) add(". mirror.topic.properties.exclude keeps it")
      else if (isFailBack && name.startsWith("retention.") && isLowerHere(source, here))
        add(". It stays, so records of the source would be missing here. Raise it first", true)
      else if (isFailBack && !replaced.includes(name)) add(". It stays")
      else if (isFailBack) add(". It is saved and replaced")
      else if (topic.state === "copying" && (here !== null || isOttla) && subject.appliedLater.includes(name))
        later.add(name)
      else add("", aboutData[name]?.(source, here))
    }
  }
  if (later.size > 0) found.compared.push(`settings: promote and stop take from the source: ${[...later].join(", ")}`)
  return cleanups
}

export interface ComparedGroup {
  readonly groupId: string
  /** It is a share group that must move. Only such a group has settings that decide which records it gets. */
  readonly isQueue: boolean
}

/** Apache Kafka before 4.0 has no settings of groups. */
const isUnsupported = ({ code }: ClientError): boolean => code === "INVALID_REQUEST" || code === "UNSUPPORTED_VERSION"

export async function compareGroupSettings(comparing: Comparing, groups: readonly ComparedGroup[]): Promise<void> {
  const { found, isFailBack } = comparing
  if (groups.length === 0 || !(await hasGroupSettings(comparing.subject.source))) return
  const byLetterTopic = new Map<string, string[]>()
  for await (const [{ groupId, isQueue }, both] of readBoth(comparing, "group", groups, (each) => each.groupId)) {
    const topic = both.error
      ? undefined
      : both.here.find(({ name }) => name === kafkaLetterSettings.topic)?.value?.trim()
    if (topic && isQueue) byLetterTopic.set(topic, [...(byLetterTopic.get(topic) ?? []), groupId])
    if (both.error === undefined)
      for (const { name, source, here, text } of differing(both.source, both.here))
        found.add("group-setting", groupId, text, isQueue && aboutData[name]?.(source, here) === true)
    else if (isQueue || !isUnsupported(both.error))
      found.add("unread", `settings of the group ${groupId}`, both.error.message, isQueue && !isFailBack)
  }
  await compareKafkaLetters(comparing, byLetterTopic)
}
