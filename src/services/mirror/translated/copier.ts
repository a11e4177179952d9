/**
 * Writes the fetched batches of all partitions to the destination, in one transaction with their progress and runs.
 *
 * Only this loop stores state and applies orders, so both happen between two transactions. It ends at its first error:
 * the state in memory may then be ahead of the stored one.
 */
import { nameOf } from "../../../client/cluster/routing.js"
import { ClosedError } from "../../../client/errors.js"
import { thrownText } from "../../../client/thrown-text.js"
import { deferred, Pauses } from "../../../core/env/waiting.js"
import { batchMaxTimestamp, batchRecordCount } from "../../../core/protocol/batch-header.js"
import { type BatchWriter, type Delivery, DeliveryError } from "./batch-writer.js"
import { outgoingOf, UnreadableBatch } from "./batches.js"
import type { Copy, Fetched } from "./copy.js"
import type { Link } from "./link.js"
import { replacedOffsets } from "./replaced-copies.js"
import { areDifferentIds, SourceReader } from "./source-reader.js"
import type { StateWriter } from "./state-writer.js"
import { type Entries, json, keys, type RunnerReport, reportEveryMs } from "./stored-state.js"

/** With so many bytes waiting, a transaction begins before the commit interval is over. */
const eagerBytes = 4 << 20
/** For all partitions together. A page needs less than 1 KB. */
const pagesMax = 100_000
/** The list must fit into one record. */
const skippedMax = 500
/** How long a partition that the destination does not serve is left out. */
const heldMs = 10_000
/** Errors about the records of a batch. Smaller batches find the record. */
const aboutRecords = ["MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE", "INVALID_RECORD", "INVALID_TIMESTAMP"]

interface Load extends Delivery {
  readonly copy: Copy
  readonly fetched: Fetched
}

export class Copier {
  readonly reader: SourceReader
  readonly #idle: Pauses
  /** Resolves when the running transaction is committed or has failed. */
  #running = Promise.resolve()
  #hasFailed = false
  #applied = -1
  #reportedMs = Number.NEGATIVE_INFINITY
  #storedSkipped = ""

  constructor(
    private readonly link: Link,
    private readonly writer: BatchWriter,
    private readonly state: StateWriter,
    private readonly report: (applied: number) => RunnerReport,
  ) {
    this.#idle = new Pauses(link.env.timers)
    this.reader = new SourceReader(link, () => this.#idle.wake())
  }

  /** Stores the state of all partitions now. */
  hurry(): void {
    this.#reportedMs = Number.NEGATIVE_INFINITY
    this.#idle.wake()
  }

  /**
   * Resolves when the present progress and runs are committed. Errors: ClosedError if they never will be.
   *
   * During a transaction, the runs in memory are ahead of the committed ones. So a task translates first, and then
   * waits for this before it uses the result.
   */
  async committed(): Promise<void> {
    await this.#running
    if (this.#hasFailed) throw new ClosedError("the transaction of the mirror")
  }

  async run(): Promise<void> {
    const { env, lifetime, settings } = this.link
    for (let beganMs = Number.NEGATIVE_INFINITY; !lifetime.isOver;) {
      const nowMs = env.clock.monotonicMs()
      const { bufferedBytes } = this.reader
      const reportMs = this.#reportedMs + reportEveryMs
      const recordsMs = bufferedBytes >= eagerBytes ? nowMs : beganMs + settings.commitIntervalMs
      const dueMs = bufferedBytes > 0 ? Math.min(reportMs, recordsMs) : reportMs
      if (dueMs > nowMs) await this.#idle.pause(Math.ceil(dueMs - nowMs))
      else {
        beganMs = nowMs
        await this.#transact(reportMs <= nowMs)
      }
    }
    await this.#transact(true)
  }

  async #transact(isReported: boolean): Promise<void> {
    const { link, writer } = this
    const done = deferred()
    this.#running = done.promise
    try {
      if (isReported) this.#applyOrders()
      const loads = [...link.copies.values()].flatMap((copy) => this.#loadOf(copy) ?? [])
      this.reader.release()
      await writer.write(loads).catch((error: unknown) => this.#learn(error))
      const written = loads.flatMap(({ copy, offsets }) => (offsets.length > 0 ? [copy] : []))
      const replaced = await replacedOffsets(link.destination, written)
      for (const load of loads) this.#advance(load, replaced.get(load.copy))
      const copies = isReported ? [...link.copies.values()] : loads.map(({ copy }) => copy)
      if (isReported) this.#limitPages(copies)
      const pages = copies.flatMap(pagesOf)
      // Only a write finds the late pages of a replaced runner. They must be overwritten before a compaction.
      if (isReported && !link.settings.isExactlyOnce) pages.push([keys.runner, null])
      const texts = copies.map((copy) => [copy, copy.changedText(link.env.clock.wallMs())] as const)
      const entries: Entries = texts.flatMap(([{ key }, text]) => (text ? [[key, Buffer.from(text)]] : []))
      const progress = [...entries, ...(isReported ? this.#reports() : [])]
      await this.state.write(pages, progress)
      if (loads.length > 0 || progress.length > 0) await writer.commit()
      for (const [copy, text] of texts) copy.stored = text ?? copy.stored
      for (const { batches } of loads) for (const { bytes } of batches) link.counters.bytes += bytes.length
    } catch (error) {
      this.#hasFailed = true
      throw error
    } finally {
      done.resolve()
    }
  }

  #applyOrders(): void {
    const { registry, definition, copies, env } = this.link
    this.#reportedMs = env.clock.monotonicMs()
    for (const copy of copies.values()) {
      const { held } = copy.obstacle
      if (held !== undefined && held.untilMs <= this.#reportedMs) delete copy.obstacle.held
      if (copy.followed < registry.end) copy.follow(registry.wanted(definition.id, copy.source.topic), registry.end)
    }
    this.#applied = registry.end
  }

  #loadOf(copy: Copy): Load | undefined {
    const { fetched, progress, obstacle } = copy
    if (fetched === undefined) return undefined
    const { registry, destination } = this.link
    const topicId = destination.cluster.topic(progress.topic)?.topicId ?? progress.destinationId
    if (areDifferentIds(topicId, progress.destinationId)) {
      destination.cluster.refresh()
      copy.rewind()
      return undefined
    }
    copy.fetched = undefined
    const { refused } = obstacle
    if (refused !== undefined && fetched.next > refused.offset) {
      Object.assign(fetched, { next: refused.offset, epoch: -1, completeMs: undefined })
      copy.fail({ reason: refused.reason, forgetsRuns: refused.isLoss === true }, registry.end)
    }
    try {
      const batches = outgoingOf(fetched.batches, fetched.from, fetched.next, obstacle.batchBytesMax)
      return { ...copy.destination, copy, fetched, batches, offsets: [] }
    } catch (error) {
      if (error instanceof UnreadableBatch) stopBefore(copy, error)
      else
        copy.fail(
          { reason: `the source's records after offset ${progress.next} cannot be copied: ${thrownText(error)}` },
          registry.end,
        )
      return undefined
    }
  }

  #advance({ copy, fetched, batches, offsets }: Load, replacedOffset: number | undefined): void {
    const { progress, runs } = copy
    const lostOffset = replacedOffset ?? offsets[0] ?? Infinity
    if (lostOffset < runs.destinationEnd) {
      const reason = `${nameOf(copy.destination)} of the destination has lost its records from offset ${lostOffset} on. To continue without them: ottla mirror recover`
      copy.obstacle.refused = { offset: progress.next, reason, isLoss: true }
      throw new Error(reason)
    }
    for (const [index, { spans }] of batches.entries()) {
      let destination = offsets[index]!
      for (const { source, count } of spans) {
        runs.add({ source, destination, count })
        destination += count
      }
    }
    Object.assign(progress, { next: fetched.next, epoch: fetched.epoch })
    // While the copy catches up, the time of the last record tells how far it is.
    const recordMs = batches.length === 0 ? 0 : batchMaxTimestamp(batches.at(-1)!.bytes)
    copy.completeMs = fetched.completeMs ?? Math.max(copy.completeMs, Math.min(recordMs, this.link.env.clock.wallMs()))
  }

  /** Lets the next transaction avoid the error. */
  #learn(error: unknown): never {
    if (!(error instanceof DeliveryError)) throw error
    const { copy, batches, offsets } = error.delivery as Load
    const { bytes, spans } = batches[offsets.length]!
    const { obstacle } = copy
    const { code, retriable, message } = error.cause
    const offset = spans[0]!.source
    if (aboutRecords.includes(code) && batchRecordCount(bytes) > 1)
      obstacle.batchBytesMax = Math.floor(Math.min(bytes.length, obstacle.batchBytesMax ?? Infinity) / 2)
    else if (aboutRecords.includes(code) || code === "INVALID_REQUEST" || code === "INVALID_TOPIC_EXCEPTION") {
      const what = `the destination refuses the record at offset ${offset} of the source, in ${bytes.length} bytes`
      obstacle.refused = { offset, reason: `${what} (${code}): ${message}` }
    } else if (retriable || code === "TOPIC_AUTHORIZATION_FAILED")
      obstacle.held = { untilMs: this.link.env.clock.monotonicMs() + heldMs, reason: message }
    throw error
  }

  #limitPages(copies: readonly Copy[]): void {
    const pages = copies.reduce((sum, { runs }) => sum + runs.pages - 1, 0)
    if (pages <= pagesMax) return
    const share = Math.ceil(pagesMax / copies.filter(({ runs }) => runs.pages > 1).length)
    for (const { runs } of copies) while (runs.pages > share) runs.dropOldest()
  }

  #reports(): Entries {
    const skipped = JSON.stringify(Object.values(this.link.skipped).flatMap((list) => list.slice(0, skippedMax)))
    const entries: Entries = skipped === this.#storedSkipped ? [] : [[keys.skipped, Buffer.from(skipped)]]
    this.#storedSkipped = skipped
    return [...entries, [keys.runner, json(this.report(this.#applied))]]
  }
}

/** The records before the batch are fetched again and copied. Then the partition fails. */
function stopBefore(copy: Copy, { offset, nextOffset, message }: UnreadableBatch): void {
  const trim = `ottla topic trim ${copy.source.topic} -p ${copy.source.partition} --before ${nextOffset}`
  const reason = `the source's batch at offset ${offset} cannot be read: ${message}. To continue without it, delete it and all older records of the source with "${trim}", and run ottla mirror recover`
  copy.obstacle.refused = { offset: Math.max(offset, copy.progress.next), reason }
  copy.rewind()
}

const pagesOf = ({ key, runs }: Copy): Entries =>
  runs
    .takeChanges()
    .map(([number, page]) => [keys.page(key, number), page === null ? null : Buffer.from(page, "latin1")])
