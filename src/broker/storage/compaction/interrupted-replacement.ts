/**
 * Finishes or undoes a replacement of segments that a crash has interrupted, when the log is opened.
 *
 * `segment-replacement.ts` has the stages. Apache Kafka uses the same ones, so this also finishes what Apache Kafka
 * began. Each step can be interrupted and repeated.
 */
import type { Disk } from "../../../core/env/env.js"
import { scanBatches } from "../segment/batch-scan.js"
import { cleanedSuffix, segmentSuffixes, swapSuffix } from "../segment/segment.js"

const offsetIn = (name: string): number => Number(name.slice(0, 20))
const segmentFile = /^\d{20}\.(log|index|timeindex|txnindex|txnmark|snapshot)$/

/** The files to delete first, and then to rename without `.swap`. */
interface Interrupted {
  readonly useless: readonly string[]
  readonly swapped: readonly string[]
}

/**
 * A replacement is complete on the disk when all of its files are `.swap`. Kafka renames several new segments from the
 * last to the first, so `.swap` files at or above a `.cleaned` one belong to an incomplete replacement.
 */
export function sortInterrupted(names: readonly string[]): Interrupted {
  const firstCleaned = Math.min(...names.filter((name) => name.endsWith(cleanedSuffix)).map(offsetIn))
  const swaps = names.filter((name) => name.endsWith(swapSuffix))
  return {
    useless: swaps.filter((name) => offsetIn(name) >= firstCleaned),
    swapped: swaps.filter((name) => offsetIn(name) < firstCleaned),
  }
}

/**
 * Returns the names of the files in the folder afterwards. Rejects with DiskError, and with `damaged` if a new segment
 * cannot be read.
 */
export async function finishReplacement(
  disk: Disk,
  path: string,
  names: readonly string[],
  damaged: (problem: string) => Error,
): Promise<readonly string[]> {
  if (!names.some((name) => name.endsWith(swapSuffix))) return names
  // The names may be only in the page cache, and the next steps depend on them.
  await disk.syncDirectory(path)
  const { useless, swapped } = sortInterrupted(names)
  await removeAll(disk, path, useless)
  const logs = swapped.filter((name) => name.endsWith(`${segmentSuffixes.log}${swapSuffix}`))
  if (logs.length > 0) {
    const from = Math.min(...logs.map(offsetIn))
    let end = from
    for (const name of logs) end = Math.max(end, await endOffsetOf(disk, path, name, damaged))
    const isReplaced = (name: string) => segmentFile.test(name) && offsetIn(name) >= from && offsetIn(name) < end
    await removeAll(disk, path, names.filter(isReplaced))
  }
  for (const name of [...swapped].sort(logsFirst))
    await disk.rename(`${path}/${name}`, `${path}/${name.slice(0, -swapSuffix.length)}`)
  await disk.syncDirectory(path)
  return disk.list(path)
}

/** Without its log, a segment would look lost. */
const logsFirst = (a: string, b: string): number =>
  Number(b.includes(segmentSuffixes.log)) - Number(a.includes(segmentSuffixes.log))

async function removeAll(disk: Disk, path: string, names: readonly string[]): Promise<void> {
  if (names.length === 0) return
  for (const name of names) await disk.unlink(`${path}/${name}`)
  await disk.syncDirectory(path)
}

async function endOffsetOf(
  disk: Disk,
  path: string,
  name: string,
  damaged: (problem: string) => Error,
): Promise<number> {
  const file = await disk.open(`${path}/${name}`, { readOnly: true })
  try {
    const scan = await scanBatches(file, { from: 0, end: await file.size(), fromOffset: offsetIn(name) }, () => true)
    if (scan.problem !== undefined) throw damaged(`${name} is damaged at byte ${scan.position}: ${scan.problem}`)
    return scan.nextOffset
  } finally {
    await file.close()
  }
}
