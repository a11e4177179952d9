/**
 * Finds out from the names in the folder of a log which of its files are missing.
 *
 * An index is created only when the name of its segment is on the disk, and it is removed first or with it. So an index
 * without its segment shows a loss, also above the recovery point.
 */
import type { Offset } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import { replaceFile } from "../files/checkpoint-files.js"
import { hasValidSnapshot } from "../producers/producer-snapshots.js"
import { isShortage } from "../files/resource-errors.js"
import { createEmpty } from "../segment/segment-files.js"
import { deletedSuffix, segmentName, segmentSuffixes } from "../segment/segment.js"
import {
  type LocalStart,
  localStartFile,
  readLocalStart,
  repairFirstSnapshot,
  repairLocalStart,
} from "../tiered/local-start.js"

/**
 * Marks a log that can be served, but has lost files at its start or may have a wrong state of its producers. It is
 * replaced if another replica is in sync: as a leader it could make others delete what it lacks, or mislead readers.
 */
export const incompleteFile = "incomplete"

export interface FolderFacts {
  readonly path: string
  readonly logStartOffset: Offset
  /** A checkpoint has `logStartOffset`. */
  readonly isStartKnown?: boolean
  /** The topic has `remote.storage.enable` in the newest metadata on this node. */
  readonly isTieredTopic?: boolean
}

export const segmentBases = (names: readonly string[]): Offset[] =>
  names.flatMap((name) => (/^\d{20}\.log$/.test(name) ? [Number(name.slice(0, 20))] : []))

const hasFile = (names: readonly string[], offset: Offset, suffix: string): boolean =>
  names.includes(`${segmentName(offset)}${suffix}`)

/** The problem and its remedy, if a segment with records from `startOffset` on is missing. */
export function missingSegment(facts: FolderFacts, names: readonly string[], startOffset: Offset): string | undefined {
  const bases = segmentBases(names)
  const present = new Set(bases)
  const indexed = names.flatMap((name) => (/^\d{20}\.(time)?index$/.test(name) ? [Number(name.slice(0, 20))] : []))
  const neededFrom = [...bases, ...indexed].reduce((max, base) => (base <= startOffset ? Math.max(max, base) : max), 0)
  const isLost = (base: Offset): boolean =>
    !present.has(base) && base >= neededFrom && !hasFile(names, base, `${segmentSuffixes.log}${deletedSuffix}`)
  const lost = indexed.find(isLost)
  if (lost === undefined) return undefined
  return `segment ${lost} is missing, but its index exists: put ${facts.path}/${segmentName(lost)}.log back, or delete its indexes if its records are not needed`
}

/** The first segment begins after `offset`. A log that was emptied just before a crash has lost nothing. */
function startsAfter(names: readonly string[], offset: Offset): boolean {
  const bases = segmentBases(names)
  return (bases[0] ?? 0) > offset && (bases.length > 1 || names.some((name) => name.endsWith(segmentSuffixes.snapshot)))
}

/** Reads `localStartFile`. Undefined: it is damaged, or a tiered log has lost it. */
export async function storedLocalStart(
  { disk }: Env,
  { path, logStartOffset, isTieredTopic }: FolderFacts,
  names: readonly string[],
): Promise<LocalStart | undefined> {
  if (!names.includes(localStartFile))
    return isTieredTopic === true && startsAfter(names, logStartOffset) ? undefined : { offset: 0, epochs: [] }
  const stored = await readLocalStart(disk, path)
  if (stored === undefined || stored.offset <= Math.max(logStartOffset, segmentBases(names)[0] ?? 0)) return stored
  // Segments below the offset will be removed, so another file must confirm it.
  const { log, snapshot } = segmentSuffixes
  return hasFile(names, stored.offset, log) || hasFile(names, stored.offset, snapshot) ? stored : undefined
}

/** Repairs the first snapshot of a tiered log. Returns the names in the folder. Rejects with DiskError. */
export async function withFirstSnapshot(
  { disk }: Env,
  { path, logStartOffset }: FolderFacts,
  names: readonly string[],
  offset: Offset,
): Promise<readonly string[]> {
  if (offset <= logStartOffset || (await hasValidSnapshot(disk, path, names, offset))) return names
  await repairFirstSnapshot(disk, path, offset)
  return disk.list(path)
}

/** Reports what the start of the log lacks, and repairs `localStartFile`. Rejects with DiskError. */
export async function settleStart(
  env: Env,
  facts: FolderFacts,
  names: readonly string[],
  stored: LocalStart | undefined,
): Promise<{ localStart: LocalStart; isIncomplete: boolean }> {
  const { path, logStartOffset } = facts
  const problem = await startProblem(env, facts, names, stored)
  if (problem !== undefined) await markIncomplete(env, path, "lost files", problem)
  return {
    localStart: stored ?? (await repairLocalStart(env.disk, path, segmentBases(names)[0] ?? logStartOffset)),
    isIncomplete: problem !== undefined || names.includes(incompleteFile),
  }
}

/** Creates `incompleteFile`, and logs what the log has. Rejects with DiskError. */
export async function markIncomplete(env: Env, path: string, what: string, problem: string): Promise<void> {
  const message = `a log has ${what}: it is fetched again if another replica is in sync, and served otherwise`
  env.log.log("error", message, { path, problem })
  await replaceFile(env.disk, path, incompleteFile, Buffer.alloc(0))
}

async function startProblem(
  { disk }: Env,
  facts: FolderFacts,
  names: readonly string[],
  stored: LocalStart | undefined,
): Promise<string | undefined> {
  if (facts.isStartKnown !== true) return undefined
  if (stored === undefined) return `${localStartFile} is missing or damaged; earlier records are read from the store`
  const start = Math.max(facts.logStartOffset, stored.offset)
  if (startsAfter(names, start)) return `the segments from offset ${start} to ${segmentBases(names)[0]} are missing`
  if (start > facts.logStartOffset && !(await hasValidSnapshot(disk, facts.path, names, start)))
    return `the producer snapshot at offset ${start} is missing or damaged`
  return undefined
}

/** Gives each index of aborted transactions its mark. Earlier versions and Apache Kafka write none. */
export async function addTransactionMarks({ disk }: Env, path: string, names: readonly string[]): Promise<void> {
  const { transactionIndex, transactionMark } = segmentSuffixes
  const present = new Set(names)
  const wanted = names.map((name) => name.replace(transactionIndex, transactionMark))
  try {
    for (const name of wanted) if (!present.has(name)) await createEmpty(disk, `${path}/${name}`)
  } catch (error) {
    if (!isShortage(error)) throw error
  }
}
