/** Compares the logs of a source and a destination, and the replicas of one partition. */
import { type MirrorSite, type ReadLog, topic } from "../../../src/programs/node/fixtures/mirror-site.js"
import { batchBaseOffset, batchLastOffset, isControlBatch } from "../../../src/core/protocol/batch-header.js"
import { recordsOf } from "../../../src/core/protocol/record-batch.js"
import { DiskLogs } from "../../disk-logs.js"
import { ViolationError } from "../../history.js"

export function expect(isTrue: boolean, what: string): asserts isTrue {
  if (!isTrue) throw new ViolationError(what)
}

export interface Entry {
  readonly offset: number
  readonly key: string
  readonly value: string | null
}

export const entriesOf = (batches: readonly Buffer[]): Entry[] =>
  batches
    .filter((batch) => !isControlBatch(batch))
    .flatMap((batch) => [...recordsOf(batch)])
    .map(({ offset, key, value }) => ({ offset, key: String(key), value: value && String(value) }))

const within = (batches: readonly Buffer[], from: number, to: number): Buffer[] =>
  batches.filter((batch) => batchLastOffset(batch) >= from && batchBaseOffset(batch) < to)

const ranges = (batches: readonly Buffer[]): string =>
  batches.map((batch) => `${batchBaseOffset(batch)}-${batchLastOffset(batch)}`).join(" ")

/** Below `end`, the copy has the same bytes as the source, as far as the source still has them. */
export function checkPrefix(name: string, source: ReadLog, copy: ReadLog, end: number): void {
  const from = Math.max(source.logStartOffset, copy.logStartOffset)
  const [wanted, found] = from < end ? [within(source.batches, from, end), within(copy.batches, from, end)] : [[], []]
  expect(
    Buffer.concat(wanted).equals(Buffer.concat(found)),
    `${name}: the copy below ${end} differs from the source: [${ranges(found)}] instead of [${ranges(wanted)}]`,
  )
}

/** Each side compacts by itself, so only the offsets of the records and the final values must agree. */
export function checkCompacted(name: string, source: ReadLog, copy: ReadLog, isComplete: boolean): void {
  const [theirs, ours] = [entriesOf(source.batches), entriesOf(copy.batches)]
  const byOffset = new Map(theirs.map((entry) => [entry.offset, entry]))
  for (const { offset, key, value } of ours) {
    const original = byOffset.get(offset) ?? { key, value }
    expect(original.key === key && original.value === value, `${name}: offset ${offset} has another record`)
  }
  if (!isComplete) return
  const table = (entries: readonly Entry[]) =>
    JSON.stringify([...new Map(entries.map(({ key, value }) => [key, value]))].filter(([, value]) => value).sort())
  expect(table(ours) === table(theirs), `${name}: the keys are ${table(ours)} instead of ${table(theirs)}`)
}

/** Every replica has the leader's batches from `from` on, and no others. */
export function checkReplicas(site: MirrorSite, index: number, leaders: ReadLog, from: number): void {
  const wanted = within(leaders.batches, from, Number.POSITIVE_INFINITY)
  for (const id of site.brokerIds) {
    const log = new DiskLogs(site.machines.get(id)!.disk).log(`${site.topicId}/${index}`, topic)
    const found = within(log?.batches.map((batch) => log.bytes(batch)) ?? [], from, Number.POSITIVE_INFINITY)
    expect(
      Buffer.concat(wanted).equals(Buffer.concat(found)),
      `${site.name}: broker ${id} has [${ranges(found)}] of partition ${index}, its leader [${ranges(wanted)}]`,
    )
  }
}
