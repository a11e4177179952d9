/**
 * Decides which letters a redrive leaves out: for a queue with unique jobs, and before appends to a compacted topic.
 *
 * Invariant: a letter is left out only for a tombstone of its key, or for another job or value that takes its place.
 */
import { queueRulesOf } from "../../../core/config/queue-rules.js"
import { redrivenOf } from "../../../core/protocol/job-headers.js"
import { KeyHistories, type KeyHistory } from "./key-history.js"
import type { LeftOutReason } from "./left-out.js"
import { type DeadLetter, isForbidden, type LetterTopic, lettersAfter } from "./letters.js"
import { isCompacted } from "./reach.js"
import { readQueue } from "./retry-route.js"
import { digestOf } from "./sent-jobs.js"
import { waitingJobs } from "./waiting-jobs.js"

/** Keys of one call that are remembered. Letters with further keys are all sent. */
const keysMax = 1_000_000

const keyIdOf = ({ origin, record }: DeadLetter): string =>
  digestOf(`${origin.topic} ${origin.partition}`, [record.key])

/** With "first", a later record can have been dropped in favour of the letter's job. So it must be known to wait. */
const reasons: Record<"first" | "last", (history: KeyHistory) => LeftOutReason | undefined> = {
  first: ({ wasDeleted, hasWaiting }) => (wasDeleted ? "cancelled" : hasWaiting ? "replaced" : undefined),
  last: ({ newest }) => newest && (newest === "tombstone" ? "cancelled" : "replaced"),
}

export class OutdatedLetters {
  /** Undefined: it is not read yet. */
  #unique: "first" | "last" | null | undefined
  /** With "first": the job that this call sends, by its key. */
  readonly #firstJobs = new Map<string, string>()
  /** Undefined: `unique` is not read yet. */
  #queueHistories: KeyHistories | undefined
  readonly #compactedHistories: KeyHistories
  /** By the partition of the letters. */
  readonly #lastLetters = new Map<number, LastLetters>()

  constructor(
    private readonly letters: LetterTopic,
    private readonly warn: (line: string) => void,
  ) {
    this.#compactedHistories = new KeyHistories(letters, { isForQueue: false })
  }

  /** `found`: letters from one topic and one batch. Errors: those of the admin client and of a consumer. */
  async among(found: readonly DeadLetter[], isAppended: boolean): Promise<Map<DeadLetter, LeftOutReason>> {
    const keyed = found.filter(({ record }) => record.key !== null)
    if (keyed.length === 0) return new Map()
    const { topic } = keyed[0]!.origin
    const leftOut = new Map(
      await this.#ifPermitted(
        this.#inQueue(keyed),
        `if the group has unique jobs, replaced and cancelled ones are sent too. The check needs DescribeConfigs on the group, and Read on ${topic}`,
      ),
    )
    const rest = keyed.filter((letter) => !leftOut.has(letter))
    if (!isAppended || rest.length === 0) return leftOut
    const line = `if ${topic} is compacted, dead letters can replace newer values. The check needs Read and DescribeConfigs`
    for (const letter of await this.#ifPermitted(this.#inCompacted(rest), line)) leftOut.set(letter, "outdated")
    return leftOut
  }

  /** Call it for each letter that would be sent. True: the queue keeps the first job of a key, and that is another. */
  followsFirst(letter: DeadLetter, jobId: string): boolean {
    if (this.#unique !== "first" || letter.record.key === null) return false
    const key = keyIdOf(letter)
    if (!this.#firstJobs.has(key) && this.#firstJobs.size < keysMax) this.#firstJobs.set(key, jobId)
    return (this.#firstJobs.get(key) ?? jobId) !== jobId
  }

  async #ifPermitted<T>(check: Promise<T[]>, otherwise: string): Promise<T[]> {
    try {
      return await check
    } catch (error) {
      if (!isForbidden(error)) throw error
      this.warn(otherwise)
      return []
    }
  }

  async #inQueue(keyed: readonly DeadLetter[]): Promise<[DeadLetter, LeftOutReason][]> {
    const { letters } = this
    if (this.#unique === undefined) {
      const queue = await readQueue(letters)
      this.#unique = (queue && queueRulesOf(queue.setting)?.unique) ?? null
    }
    const unique = this.#unique
    if (unique === null) return []
    const waiting = unique === "first" ? waitingJobs.bind(undefined, letters) : undefined
    this.#queueHistories ??= new KeyHistories(letters, { isForQueue: true, waiting })
    const leftOut: [DeadLetter, LeftOutReason][] = []
    const unproven: DeadLetter[] = []
    for (const [letter, history] of await this.#queueHistories.of(keyed)) {
      const reason = reasons[unique](history)
      if (reason !== undefined) leftOut.push([letter, reason])
      else if (!history.isComplete) unproven.push(letter)
    }
    if (unproven.length === 0) return leftOut
    this.#warnOfUnproven(unproven)
    if (unique === "last")
      for (const letter of await this.#withLaterLetter(unproven)) leftOut.push([letter, "replaced"])
    return leftOut
  }

  /** `found`: letters of one partition, in their order. Returns those whose key has the letter of a later job. */
  async #withLaterLetter(found: readonly DeadLetter[]): Promise<DeadLetter[]> {
    const { partition, offset } = found[0]!.record
    let last = this.#lastLetters.get(partition)
    if (last === undefined || last.after > offset) last = await lastLettersAfter(this.letters, found[0]!)
    this.#lastLetters.set(partition, last)
    return found.filter((each) => {
      const later = last.byKey.get(keyIdOf(each))
      return later !== undefined && later.letter > each.record.offset && later.job > each.origin.offset
    })
  }

  async #inCompacted(keyed: readonly DeadLetter[]): Promise<DeadLetter[]> {
    if (!(await isCompacted(this.letters, keyed[0]!.origin.topic))) return []
    const histories = await this.#compactedHistories.of(keyed)
    const isOutdated = (letter: DeadLetter): boolean => histories.get(letter)!.newest !== undefined
    const unproven = keyed.filter((letter) => !isOutdated(letter) && !histories.get(letter)!.isComplete)
    if (unproven.length > 0) this.#warnOfUnproven(unproven)
    return keyed.filter(isOutdated)
  }

  #warnOfUnproven([first]: readonly DeadLetter[]): void {
    const what = `${first!.origin.topic} no longer has the records of some dead letters`
    this.warn(`${what}. Such a letter can be sent back although its key has changed since`)
  }
}

interface LastLetters {
  readonly after: bigint
  /** The offsets of the last letter of each key, and of its job. */
  readonly byKey: ReadonlyMap<string, { readonly letter: bigint; readonly job: bigint }>
}

async function lastLettersAfter(letters: LetterTopic, first: DeadLetter): Promise<LastLetters> {
  const byKey = new Map<string, { letter: bigint; job: bigint }>()
  for await (const batch of lettersAfter(letters, first, Number.POSITIVE_INFINITY))
    for (const letter of batch.letters) {
      const key = keyIdOf(letter)
      // A job that was sent back before is older than its letter shows.
      if ((byKey.size < keysMax || byKey.has(key)) && redrivenOf(letter.record) === undefined)
        byKey.set(key, { letter: letter.record.offset, job: letter.origin.offset })
    }
  return { after: first.record.offset, byKey }
}
