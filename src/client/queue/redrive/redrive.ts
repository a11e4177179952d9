/**
 * One call that sends dead letters back or drops them.
 *
 * A job goes to the retry topic of its group, once. If the group does not read such a topic, the record is appended to
 * its own topic, and `appends.ts` finds it after a crash. Invariant: a letter is closed only with or after its job.
 */
import { groupBy } from "../../../core/base/group-by.js"
import { backoffMs, pause } from "../../../core/env/waiting.js"
import { headerPrefix, isTooLarge } from "../../consumer/group/failed-records.js"
import { aboutOption, ClientError, TimeoutError, TransactionError } from "../../errors.js"
import type { Producer } from "../../producer/producer.js"
import type { ProducerRecord } from "../../producer-record.js"
import { onlyForHeader, onlyForText, redrivenHeader } from "../../../core/protocol/job-headers.js"
import { redrivenText } from "../retry-topics.js"
import { appendedHeader, appendedHeaderOf, appendedLetters, appendsOf, beginMsMax, isTrimmed } from "./appends.js"
import { isLeftOutReason, LeftOut, type LeftOutReason } from "./left-out.js"
import {
  type DeadLetter,
  isForbidden,
  type LetterBatch,
  type LetterTopic,
  openLetters,
  resultOf,
  type Selection,
} from "./letters.js"
import type { OffsetRange } from "./offset-set.js"
import { withContents } from "./omitted-content.js"
import { OutdatedLetters } from "./outdated.js"
import { Progress, progressTopicOf, redriveGroupOf } from "./progress.js"
import { ProgressWriter } from "./progress-writer.js"
import { includeOtherGroupsText, needsConfirmation, othersText, type Reach, reachOf, reachText } from "./reach.js"
import { hasKafkaLetter, openRetryTopic } from "./retry-route.js"
import { EarlierJobs, jobHeaderOf, jobIdOf, SentJobs } from "./sent-jobs.js"

const slowStoresMax = 3

/** `repeated`: another letter of its job was sent. */
type Ending = "sent" | "repeated" | "unreadable" | "dropped"
type Endings = Map<DeadLetter, Ending | LeftOutReason>

/** The work between two fencings. */
interface Turn {
  readonly writer: ProgressWriter
  readonly progress: Progress
  /** By source topic and kind of letters. Undefined: the group reads no retry topic. */
  readonly retryTopics: Map<string, EarlierJobs | undefined>
}

/** Turns in a row that close no letter. */
const idleTurnsMax = 20
const turnPause = { firstMs: 1_000, maxMs: 10_000 }
const fencedCodes: ReadonlySet<string> = new Set(["PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH", "INVALID_TXN_STATE"])
const interrupted = "an earlier call was interrupted, so records can be appended twice"
/** A job does not need these headers of its letter, and could be too large with them. */
const omittedHeaders: ReadonlySet<string> = new Set([
  redrivenHeader,
  onlyForHeader,
  appendedHeader,
  ...["stack", "cause", "retry.topic"].map((name) => headerPrefix + name),
])

export class Redrive {
  readonly counts: Record<Ending, number> = { sent: 0, repeated: 0, unreadable: 0, dropped: 0 }
  readonly leftOut = new LeftOut()
  /** Undefined: no letter is left out. */
  readonly #outdated: OutdatedLetters | undefined
  readonly #warned = new Set<string>()
  readonly #sent = new SentJobs()
  /** By the topics to which records are appended. */
  readonly #reaches = new Map<string, Reach>()
  #closedCount = 0
  /** The last `Appends` of a progress, as JSON, and when it was first read. */
  #seen: { readonly text: string; readonly ms: number } | undefined

  constructor(
    private readonly letters: LetterTopic,
    private readonly selection: Selection,
    /** Undefined: the letters are dropped. */
    private readonly producer: Producer | undefined,
    includeOutdated = false,
  ) {
    this.#outdated = includeOutdated ? undefined : new OutdatedLetters(letters, (line) => this.#warn(line))
  }

  async run(): Promise<void> {
    try {
      await this.#takeTurns()
    } finally {
      for (const line of this.leftOut.lines(false)) this.#warn(line)
    }
  }

  async #takeTurns(): Promise<void> {
    const { signal } = this.selection
    for (let idleTurns = 1; signal?.aborted !== true && (await this.#hasWork()); idleTurns++) {
      const closedBefore = this.#closedCount
      try {
        return await this.#turn()
      } catch (error) {
        if (this.#closedCount > closedBefore) idleTurns = 1
        if (!(error instanceof TransactionError) || !fencedCodes.has(error.code) || idleTurns >= idleTurnsMax)
          throw error
      }
      await this.#yield(idleTurns)
    }
  }

  /** Waits while the call that has fenced this one stores progress. Otherwise they would fence each other in turn. */
  async #yield(idleTurns: number): Promise<void> {
    const { client, admin, group } = this.letters
    const { timers, random } = client.cluster.env
    const { signal } = this.selection
    for (let before = -1n; signal?.aborted !== true;) {
      const { offset } = resultOf((await admin.listOffsets([{ topic: progressTopicOf(group), partition: 0 }]))[0])
      if (offset === before) return
      before = offset
      await pause(timers, backoffMs(idleTurns, turnPause.firstMs, turnPause.maxMs, random), signal)
    }
  }

  /** A call without work creates no topic and fences no other call. */
  async #hasWork(): Promise<boolean> {
    const { closed, isUnsaved } = await Progress.load(this.letters)
    for await (const _ of openLetters(this.letters, closed, this.selection)) return true
    return isUnsaved
  }

  async #turn(): Promise<void> {
    const { letters, selection } = this
    await using writer = new ProgressWriter(letters)
    await writer.open()
    // An offset cannot say that a single letter is closed.
    if (writer.refusal !== undefined && selection.ids !== undefined) throw writer.refusal
    const progress = await Progress.load(letters, writer.refusal === undefined)
    if (progress.isUnsaved) await writer.store(progress, 0)
    const turn: Turn = { writer, progress, retryTopics: new Map() }
    if (this.producer !== undefined && !(await this.#closeAppended(turn))) return
    const max = selection.max - this.#closedCount
    for await (const batch of openLetters(letters, [...progress.closed], { ...selection, max })) {
      if (batch.letters.length === 0 && selection.ids !== undefined) continue
      const parts = this.producer === undefined ? [batch] : withContents(letters, batch, (line) => this.#warn(line))
      for await (const part of parts) await this.#close(turn, part)
    }
  }

  /** Closes the letters whose records another call has appended. False: this call was aborted. */
  async #closeAppended({ writer, progress }: Turn): Promise<boolean> {
    const { appends } = progress
    if (appends === undefined) return true
    const text = JSON.stringify(appends)
    if (this.#seen?.text !== text) this.#seen = { text, ms: this.letters.client.cluster.env.clock.monotonicMs() }
    const offsets = await appendedLetters(this.letters, appends, this.#seen.ms, this.selection.signal, (line) =>
      this.#warn(line),
    ).catch((error: unknown) => {
      if (!isForbidden(error)) throw error
      this.#warn(`${interrupted}: ${error.message}`)
      return []
    })
    if (offsets === undefined) return false
    if (offsets.length < appends.count && (await isTrimmed(this.letters, appends)))
      this.#warn(`${interrupted}: the topic no longer has all records since then`)
    const ranges = offsets.map((offset): OffsetRange => [offset, offset + 1])
    progress.close(appends.partition, ranges, appends.timeMs)
    progress.appends = undefined
    await writer.store(progress, appends.partition)
    return true
  }

  async #close(turn: Turn, { letters, last }: LetterBatch): Promise<void> {
    const { writer, progress } = turn
    const { partition } = last
    const endings: Endings = new Map()
    for (const letter of letters)
      if (this.producer === undefined) endings.set(letter, "dropped")
      else if (letter.isUnreadable) endings.set(letter, "unreadable")
    const open = (): DeadLetter[] => letters.filter((letter) => !endings.has(letter))
    const jobs: ProducerRecord[] = []
    const jobIds = new Set<string>()
    for (const found of groupBy(open(), ({ origin }) => origin.topic).values()) {
      const retry = await this.#retryTopicFor(turn, found)
      for (const [letter, reason] of (await this.#outdated?.among(found, retry === undefined)) ?? [])
        endings.set(letter, reason)
      await retry?.readFor(found)
      for (const letter of found.filter((each) => !endings.has(each))) {
        const jobId = jobIdOf(letter)
        const isRepeated = jobIds.has(jobId) || this.#sent.has(jobId) || retry?.has(jobId, letter) === true
        if (isRepeated) endings.set(letter, "repeated")
        else if (this.#outdated?.followsFirst(letter, jobId)) endings.set(letter, "replaced")
        else jobIds.add(jobId)
        if (endings.has(letter) || retry === undefined) continue
        endings.set(letter, "sent")
        if (!progress.closed[partition]!.has(Number(letter.record.offset)))
          jobs.push(this.#jobOf(letter, jobId, retry.topic))
      }
    }
    this.#expectAnnounced(turn, open())
    this.#expectConfirmed(open())
    const failure = await this.#appendAll(turn, open(), endings)
    const ranges = [...endings.keys()].map(
      ({ record }): OffsetRange => [Number(record.offset), Number(record.offset) + 1],
    )
    if (this.selection.ids === undefined) ranges.push([0, Number(open()[0]?.record.offset ?? last.offset + 1n)])
    progress.close(partition, ranges, last.timestamp)
    await writer.store(progress, partition, jobs).catch((error: unknown) => {
      throw withRemedy(error, jobs)
    })
    this.#sent.add(jobIds)
    for (const [letter, ending] of endings)
      if (isLeftOutReason(ending)) this.leftOut.add(letter, ending)
      else this.counts[ending]++
    this.#closedCount += endings.size
    if (failure !== undefined) throw failure
  }

  async #retryTopicFor({ writer, progress, retryTopics }: Turn, found: DeadLetter[]): Promise<EarlierJobs | undefined> {
    const { topic } = found[0]!.origin
    const kind = `${topic} ${hasKafkaLetter(found)}`
    if (retryTopics.has(kind)) return retryTopics.get(kind)
    let { refusal } = writer
    let retryTopic: string | undefined
    try {
      if (refusal === undefined) retryTopic = await openRetryTopic(this.letters, found, progress)
    } catch (error) {
      if (!isForbidden(error)) throw error
      refusal = error
    }
    retryTopics.set(kind, retryTopic === undefined ? undefined : new EarlierJobs(this.letters, retryTopic))
    const why = refusal === undefined ? "" : `: ${refusal.message}`
    const how = writer.refusal === undefined ? "" : ", at least once"
    if (retryTopic === undefined) {
      const reach = this.#reaches.get(topic) ?? (await reachOf(this.letters, topic))
      this.#reaches.set(topic, reach)
      if (this.selection.includeOtherGroups || !needsConfirmation(reach))
        this.#warn(`letters are appended to ${topic}${how}, ${reachText(reach)}${why}`)
    }
    return retryTopics.get(kind)
  }

  /** A preview cannot see all missing permissions. Errors: ClientError. */
  #expectAnnounced({ writer }: Turn, appended: readonly DeadLetter[]): void {
    const other = appended.find(({ origin }) => this.selection.appendedTo?.includes(origin.topic) === false)
    if (other === undefined) return
    const why = writer.refusal?.message ?? "the retry topic cannot be used"
    const what = `the letters stay open, because their records would be appended to ${other.origin.topic}: ${why}`
    throw new ClientError("POLICY_VIOLATION", `${what}. To accept that, use ottla queue redrive`, false)
  }

  /** Errors: ClientError. */
  #expectConfirmed(appended: readonly DeadLetter[]): void {
    const reach = appended.map(({ origin }) => this.#reaches.get(origin.topic)!).find(needsConfirmation)
    if (reach === undefined || this.selection.includeOtherGroups) return
    const why = "Only running queues, and groups that have committed with Ottla 0.8 or later, are known to skip them"
    const advice = `${reach.isMarked ? `${why}. ` : ""}To accept that, use ${includeOtherGroupsText}`
    const message = `the letters stay open, because ${othersText(reach)}. ${advice}`
    throw aboutOption(includeOtherGroupsText, new ClientError("OTHER_GROUPS", message, false))
  }

  #jobOf(letter: DeadLetter, jobId: string, topic: string): ProducerRecord {
    const { key, value, headers } = contentOf(letter)
    const redriven = { key: redrivenHeader, value: redrivenText(letter.origin, `${letter.id}@${this.letters.topicId}`) }
    return { topic, partition: 0, key, value, headers: [...headers, jobHeaderOf(jobId, this.letters), redriven] }
  }

  /** Appends the records to their own topics. Returns the first error. */
  async #appendAll({ writer, progress }: Turn, letters: readonly DeadLetter[], endings: Endings): Promise<unknown> {
    if (letters.length === 0) return undefined
    const { clock } = this.letters.client.cluster.env
    const appends = await appendsOf(this.letters, letters)
    let storedMs = Number.NEGATIVE_INFINITY
    // The first letter may be one that was refused before. With only an offset, each call would repeat later ones.
    for (const part of [letters.slice(0, 1), letters.slice(1)].filter(({ length }) => length > 0)) {
      // A caller that cannot store the progress, or is fenced, must fail before it appends records.
      for (let stores = 0; clock.monotonicMs() - storedMs > beginMsMax; stores++) {
        if (stores === slowStoresMax)
          throw new TimeoutError(`redrive: the brokers need more than ${beginMsMax} ms to store its progress`)
        storedMs = clock.monotonicMs()
        progress.appends = { ...appends, timeMs: clock.wallMs() }
        await writer.store(progress, appends.partition)
      }
      const failure = await this.#append(part, endings)
      if (failure === undefined) continue
      if (!failure.isInDoubt) progress.appends = undefined
      return failure.error
    }
    progress.appends = undefined
    return undefined
  }

  /** `isInDoubt`: a record with an error may be stored. */
  async #append(
    letters: readonly DeadLetter[],
    endings: Endings,
  ): Promise<{ error: unknown; isInDoubt: boolean } | undefined> {
    const { failed } = await this.producer!.sendAllSettled(
      letters.map((letter) => {
        const { key, value, headers } = contentOf(letter)
        const { topic, partition } = letter.origin
        const own = [appendedHeaderOf(letter, this.letters)]
        if (this.#reaches.get(topic)!.isMarked)
          own.push({ key: onlyForHeader, value: onlyForText(topic, this.letters.group) })
        return { topic, partition, key, value, headers: [...headers, ...own] }
      }),
    )
    for (const [index, letter] of letters.entries()) if (!failed.has(index)) endings.set(letter, "sent")
    const index = letters.findIndex((_, each) => failed.has(each))
    if (index < 0) return undefined
    const isInDoubt = [...failed.values()].some((error) => !(error instanceof ClientError) || error.stored !== "no")
    return { error: this.#withAdvice(failed.get(index), letters[index]!), isInDoubt }
  }

  #withAdvice(error: unknown, { id, record }: DeadLetter): unknown {
    if (!(error instanceof ClientError) || error.retriable || error.code.endsWith("AUTHORIZATION_FAILED")) return error
    const what = `the dead letter at offset ${record.offset} of ${record.topic}-${record.partition} cannot be sent back`
    const advice = `Drop the dead letter ${id}, or set the offset of the group ${redriveGroupOf(this.letters.group)} to ${record.offset + 1n}`
    return new ClientError(error.code, `${what}: ${error.message.replace(/\.$/, "")}. ${advice}`, false, error)
  }

  #warn(line: string): void {
    if (!this.#warned.has(line)) this.letters.client.cluster.env.log.log("warn", line, { groupId: this.letters.group })
    this.#warned.add(line)
  }
}

/** A retry topic keeps its limit when that of the dead-letter topic is raised. */
function withRemedy(error: unknown, jobs: readonly ProducerRecord[]): unknown {
  if (!(error instanceof ClientError) || !isTooLarge(error) || jobs.length === 0) return error
  const topics = [...new Set(jobs.map(({ topic }) => topic))].join(", ")
  const advice = `Raise max.message.bytes of ${topics} above that of the dead-letter topic`
  return new ClientError(
    error.code,
    `a job is too large to be sent back, so its dead letter stays. ${advice}`,
    false,
    error,
  )
}

function contentOf({
  record: { key, value, headers },
}: DeadLetter): Pick<DeadLetter["record"], "key" | "value" | "headers"> {
  return { key, value, headers: headers.filter((header) => !omittedHeaders.has(header.key)) }
}
