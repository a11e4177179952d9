/** Compares the last value of each key in compacted partitions. Their records differ, because each cluster compacts. */
import { createHash } from "node:crypto"
import { crc32c } from "../../../core/base/crc32c.js"
import { counted } from "./findings.js"
import { type Budget, forEachPartition } from "./log-reader.js"
import type { Cleanup } from "./settings.js"
import type { Comparing, TopicPair } from "./subject.js"
import type { PartitionPair } from "./topics.js"

/** For all partitions that are read at the same time. A key needs about 130 bytes. */
const heldKeysMax = 400_000
const digestBytes = 32

const idOf = (key: Buffer): string =>
  (key.length < digestBytes ? key : createHash("sha256").update(key).digest()).toString("latin1")

/** Checksums of the last values. Null: there is none. */
interface Values {
  source: number | null
  here: number | null
  /** A record outside the common range decides about the key. */
  isOpen: boolean
}

export async function compareKeys(
  comparing: Comparing,
  all: readonly PartitionPair[],
  cleanups: ReadonlyMap<TopicPair, Cleanup>,
  budget: Budget,
): Promise<void> {
  const { found } = comparing
  const pairs = all.filter(({ topic }) => cleanups.get(topic)?.compacts)
  pairs.sort((a, b) => a.source.end - a.source.start - (b.source.end - b.source.start))
  const counts = { held: 0, partitions: 0, keys: 0 }
  await forEachPartition(pairs, async (pair) => {
    const keys = new Map<string, Values>()
    const isWhole = await found.reading(
      `keys of ${pair.name}`,
      readKeys(comparing, pair, cleanups.get(pair.topic)!, budget, keys, counts),
    )
    counts.held -= keys.size
    if (isWhole === false) found.note("unread", `keys of ${pair.name}`, "they exceed the limits of the comparison")
    if (isWhole !== true) return
    counts.partitions++
    counts.keys += keys.size
    const wrong = [...keys.values()].filter(({ source, here, isOpen }) => !isOpen && source !== here)
    const revived = wrong.filter(({ source }) => source === null).length
    const missing = wrong.filter(({ here }) => here === null).length
    const text = `keys that the source has deleted or never had: ${revived}; missing here: ${missing}; with another value: ${wrong.length - revived - missing}`
    if (wrong.length > 0) found.harm("keys", pair.name, text)
  })
  if (pairs.length > 0)
    found.compared.push(
      `keys: the last values of ${counted(counts.keys, "key")} in ${counts.partitions} of ${counted(pairs.length, "compacted partition")}`,
    )
}

/** Returns false if a limit has ended the reading. */
async function readKeys(
  comparing: Comparing,
  pair: PartitionPair,
  { deletes }: Cleanup,
  budget: Budget,
  keys: Map<string, Values>,
  counts: { held: number },
): Promise<boolean> {
  const { source, here, readableEnd } = pair
  const commonEnd = pair.offsetHere(readableEnd)
  if (commonEnd === undefined) return false
  const read = (
    side: "source" | "here",
    from: number,
    to: number,
    isOpen: (offset: number) => boolean,
  ): Promise<boolean> =>
    comparing[side].scan(pair[side], from, to, budget, ({ key, value, offset }) => {
      if (key === null) return true
      const id = idOf(key)
      const values = keys.get(id) ?? { source: null, here: null, isOpen: false }
      if (!keys.has(id)) counts.held++
      keys.set(id, values)
      values[side] = value === null ? null : crc32c(value) | 0
      values.isOpen = isOpen(Number(offset)) || (side === "here" && values.isOpen)
      return counts.held <= heldKeysMax
    })
  // Retention runs at different times in the clusters, so only the range that both have counts.
  const hasExpired = (offset: number): boolean => deletes && here.start > 0 && (pair.locate(offset) ?? 0) < here.start
  const keepsOwnRecords = comparing.subject.settings.get("mirror.allow.nonempty.topics") === "true"
  const from = deletes ? pair.offsetHere(source.start) : keepsOwnRecords ? pair.offsetHere(0) : 0
  const isApart = pair.topic.state === "apart"
  const isStillCopied = !isApart || comparing.isFailBack
  const to = Math.min(here.end, comparing.isFailBack ? commonEnd : Math.max(commonEnd, here.stable))
  return (
    (await read(
      "source",
      source.start,
      source.stable,
      (offset) => (offset >= readableEnd && isStillCopied) || hasExpired(offset),
    )) && read("here", Math.max(here.start, from ?? 0), to, (offset) => isApart && offset >= commonEnd)
  )
}
