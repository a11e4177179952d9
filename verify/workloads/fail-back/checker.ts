/**
 * Checks the result of a fail-back from what clients have seen and from the saved files that `describe` names.
 *
 * The first cluster answers as the second does. It still has what it had before, or a named file has it.
 */
import { isDeepStrictEqual } from "node:util"
import { type Entry, expect } from "../mirror/model.js"
import type { SeenLog, SeenOffset, SeenTopic, Settings, View } from "./site.js"

export interface Saved {
  /** By the name of the partition. */
  readonly records: Map<string, Entry[]>
  readonly settings: { readonly type: string; readonly name: string; readonly settings: Settings }[]
  readonly offsets: SeenOffset[]
  readonly acls: View["acls"]
}

export interface Outcome {
  /** The first cluster before the fail-back. */
  readonly before: View
  readonly second: View
  /** The first cluster after the promotion. */
  readonly after: View
  readonly saved: Saved
  readonly notes: readonly string[]
  /** Topics that were compacted at some time. */
  isCompacted(topic: string): boolean
}

const textOf = ({ offset, key, value }: Entry): string => `${offset}:${key}=${value}`
const newest = (entries: readonly Entry[]): Entry[] =>
  [...new Map(entries.map((each) => [each.key, each])).values()]
    .filter(({ value }) => value !== null)
    .sort((a, b) => a.offset - b.offset)

function expectSame(found: unknown, wanted: unknown, what: string): void {
  expect(isDeepStrictEqual(found, wanted), `${what}: ${JSON.stringify(found)} instead of ${JSON.stringify(wanted)}`)
}

export function checkFailBack(outcome: Outcome): void {
  const { before, second, after, notes } = outcome
  for (const [name, topic] of second.topics) {
    expectSame(after.topics.get(name)?.logs.length, topic.logs.length, `the partitions of ${name}`)
    checkSettings(outcome, name, topic)
    for (const [partition, log] of topic.logs.entries()) checkAnswers(outcome, name, partition, log)
  }
  for (const [name, topic] of before.topics) {
    expectSame(after.topics.get(name)?.topicId, topic.topicId, `the id of ${name}`)
    const isNamed = notes.some((note) => note.includes("lacks these topics") && note.includes(` ${name}`))
    expectSame(isNamed, !second.topics.has(name), `${name} is named as a topic that the second cluster lacks`)
    for (const [partition, log] of topic.logs.entries()) checkKept(outcome, name, partition, log)
  }
  for (const [resource, settings] of before.ownSettings) {
    if (Object.keys(settings).length === 0) continue
    const others = outcome.saved.settings.filter(({ type, name }) => `${type} ${name}` === resource)
    const places = [after.ownSettings.get(resource), ...others.map((each) => each.settings)]
    expect(
      places.some((each) => Object.entries(settings).every(([name, value]) => each?.[name] === value)),
      `the former settings of ${resource} are not saved`,
    )
  }
  if (second.topics.has("_schemas")) expectSame(after.schemas, second.schemas, "the schemas")
  checkGroups(outcome)
  checkAcls(outcome)
}

function checkSettings({ before, after }: Outcome, name: string, theirs: SeenTopic): void {
  for (const [key, value] of Object.entries(after.topics.get(name)!.settings)) {
    // These belong to each cluster.
    if (/^(internal|remote|local|min\.insync|unclean)\./.test(key)) continue
    const owner = key.startsWith("retention.") ? (before.topics.get(name) ?? theirs) : theirs
    expectSame(value, owner.settings[key], `${key} of ${name}`)
  }
}

function checkAnswers({ after, isCompacted }: Outcome, topic: string, partition: number, theirs: SeenLog): void {
  const ours = after.topics.get(topic)!.logs[partition]!
  const texts = (entries: readonly Entry[]): string =>
    (isCompacted(topic) ? newest(entries) : entries)
      .filter(({ offset }) => offset >= theirs.start)
      .map(textOf)
      .join(" ")
  expectSame(texts(ours.committed), texts(theirs.committed), `the committed records of ${topic}-${partition}`)
  if (!isCompacted(topic)) expectSame(texts(ours.all), texts(theirs.all), `the records of ${topic}-${partition}`)
}

function checkKept({ after, saved, isCompacted }: Outcome, topic: string, partition: number, former: SeenLog): void {
  const name = `${topic}-${partition}`
  const now = after.topics.get(topic)!.logs[partition]!
  const files = saved.records.get(name) ?? []
  const kept = new Set([...now.all, ...files].map(textOf))
  for (const entry of isCompacted(topic) ? newest(former.committed) : former.all) {
    // In a log that was only continued, a later record or tombstone of the second cluster replaces it.
    const mayBeReplaced =
      isCompacted(topic) && files.length === 0 && (hasLaterRecord(now, entry) || topic === "forgetful")
    expect(kept.has(textOf(entry)) || mayBeReplaced, `${textOf(entry)} of ${name} is removed, and no named file has it`)
  }
}

const hasLaterRecord = ({ all }: SeenLog, { key, offset }: Entry): boolean =>
  all.some((each) => each.key === key && each.offset > offset)

function checkGroups({ before, second, after, saved }: Outcome): void {
  const placeOf = ({ groupId, topic, partition }: SeenOffset): string => `${groupId} in ${topic}-${partition}`
  const offsetIn = (view: View, at: SeenOffset): number | undefined =>
    view.offsets.find((each) => placeOf(each) === placeOf(at))?.offset
  const logOf = ({ topic, partition }: SeenOffset): SeenLog | undefined => after.topics.get(topic)?.logs[partition]
  for (const at of second.offsets.filter(({ topic }) => second.topics.has(topic))) {
    const { start, all } = logOf(at)!
    const [found, wanted] = [Math.max(start, offsetIn(after, at) ?? Number.NaN), Math.max(start, at.offset)]
    // A copy that ends at a gap has the group before it.
    const isDeleted = found < wanted && wanted <= second.topics.get(at.topic)!.logs[at.partition]!.start
    if (!isDeleted || all.some(({ offset }) => offset >= found && offset < wanted))
      expectSame(found, wanted, `the offset of ${placeOf(at)}`)
    const resource = `group ${at.groupId}`
    expectSame(after.ownSettings.get(resource), second.ownSettings.get(resource), `the settings of the ${resource}`)
  }
  for (const at of before.offsets.filter(({ topic }) => before.topics.has(topic))) {
    const now = offsetIn(after, at)
    const isSaved = saved.offsets.some((each) => placeOf(each) === placeOf(at) && each.offset === at.offset)
    // A topic that the second cluster lacks is not changed.
    expect(
      now !== undefined && (second.topics.has(at.topic) ? isSaved : now === at.offset),
      `the offset ${at.offset} of ${placeOf(at)} is now ${now}, and is not saved`,
    )
    if (offsetIn(second, at) !== undefined) continue
    const skipped = logOf(at)!.all.find(
      ({ offset, value }) => offset < now && (offset >= at.offset || value?.startsWith("b")),
    )
    expect(skipped === undefined, `${placeOf(at)} skips ${skipped && textOf(skipped)}`)
  }
}

/** Each ACL has a principal of its own. */
function checkAcls({ before, second, after, saved, notes }: Outcome): void {
  const has = (acls: View["acls"], acl: unknown): boolean => acls.some((each) => isDeepStrictEqual(each, acl))
  for (const acl of [...before.acls, ...second.acls]) {
    const { principal, resourceName } = acl
    if (second.topics.has(resourceName))
      expectSame(has(after.acls, acl), has(second.acls, acl), `the ACL of ${principal} exists`)
    else if (resourceName === "*") {
      expect(has(after.acls, acl), `the ACL of ${principal} is missing`)
      expect(has(second.acls, acl) || String(notes).includes(principal), `the ACL of ${principal} is not named`)
    }
  }
  for (const acl of before.acls)
    expect(has([...after.acls, ...saved.acls], acl), `the ACL of ${acl.principal} is not saved`)
}
