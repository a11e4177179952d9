/**
 * Recognises further letters of a job that a redrive has sent back.
 *
 * A job gets a second letter if its worker or broker stops after the first one. A job that fails again after a redrive
 * is another job, because it has a new header `ottla-redriven`.
 */
import { createHash } from "node:crypto"
import { headerPrefix } from "../../consumer/group/failed-records.js"
import { untraced, withoutWaiting } from "../../options/options.js"
import { redrivenOf } from "../../../core/protocol/job-headers.js"
import { type DeadLetter, letterHeader, type LetterTopic, resultOf } from "./letters.js"

/** Jobs of one call that are remembered. */
const jobsMax = 1_000_000
/** The newest offsets of a retry topic in which the jobs of other calls are found. */
const recalledMax = 100_000n
/** The clock of another worker or call may differ by this much. */
export const skewMsMax = 600_000
const digestBytes = 16

/** For a job in a retry topic: its id, and the end offset of each partition of the letters. */
export const jobHeaderOf = (id: string, { ends }: LetterTopic): { key: string; value: string } => ({
  key: `${headerPrefix}job`,
  value: `${id} ${ends.join()}`,
})

/** With the content, because a topic that was created again has the same offsets. */
export function jobIdOf({ origin, record: { key, value, headers } }: DeadLetter): string {
  const own = headers.filter((header) => !header.key.startsWith(headerPrefix))
  const parts = [key, value, ...own.flatMap((header) => [header.key, header.value])]
  return digestOf(`${origin.topic} ${origin.partition} ${origin.offset}`, parts)
}

export function digestOf(prefix: string, parts: readonly (string | Uint8Array | null)[]): string {
  const hash = createHash("sha256").update(prefix)
  for (const part of parts) hash.update(` ${part?.length ?? -1} `).update(part ?? "")
  return hash.digest().toString("base64url", 0, digestBytes)
}

export class SentJobs {
  /** Oldest first. */
  readonly #ids = new Set<string>()

  has(id: string): boolean {
    return this.#ids.has(id)
  }

  /** For jobs that are committed. */
  add(ids: Iterable<string>): void {
    for (const id of ids) this.#ids.add(id)
    for (const oldest of this.#ids) {
      if (this.#ids.size <= jobsMax) return
      this.#ids.delete(oldest)
    }
  }
}

interface EarlierJob {
  readonly offset: bigint
  readonly timestamp: number
  /** From its header. Undefined: they belong to another topic, such as the source of a translated mirror. */
  readonly ends: string | undefined
}

/** The jobs that other calls have written to one retry topic. It is valid until this call is fenced. */
export class EarlierJobs {
  /** By id: the newest record of the job. */
  readonly #sent = new Map<string, EarlierJob>()
  #unread: { readonly first: bigint; end: bigint } | undefined

  constructor(
    private readonly letters: LetterTopic,
    readonly topic: string,
  ) {}

  /** A letter that was stored after the redrive is a new failure, for example of a group that has gone back. */
  has(id: string, { record }: DeadLetter): boolean {
    const job = this.#sent.get(id)
    if (job === undefined) return false
    if (job.ends === undefined) return record.timestamp <= job.timestamp
    return record.offset < Number(job.ends.split(",")[record.partition] ?? 0)
  }

  /** Reads what `has` needs for these letters. Errors: those of the admin client and of a consumer. */
  async readFor(found: readonly DeadLetter[]): Promise<void> {
    const { client, admin, topicId } = this.letters
    const place = { topic: this.topic, partition: 0 }
    if (this.#unread === undefined) {
      const end = resultOf((await admin.listOffsets([place]))[0]).offset
      this.#unread = { first: end > recalledMax ? end - recalledMax : 0n, end }
    }
    const { first, end } = this.#unread
    if (first === end) return
    const oldestMs = found.reduce((least, { record }) => Math.min(least, record.timestamp), Number.POSITIVE_INFINITY)
    const timestamp = Math.max(0, oldestMs - skewMsMax)
    const { offset } = resultOf((await admin.listOffsets([{ ...place, at: { timestamp } }]))[0])
    if (offset < 0n || offset >= end) return
    this.#unread.end = offset > first ? offset : first
    await using consumer = client.consumer(
      untraced(withoutWaiting({ partitions: [place], until: { offset: end }, isolationLevel: "read_committed" })),
    )
    consumer.seek(this.topic, 0, this.#unread.end)
    for await (const record of consumer) {
      const [id, ends] = letterHeader(record, "job")?.split(" ") ?? []
      if (id === undefined || record.offset < (this.#sent.get(id)?.offset ?? 0n)) continue
      const isOwn = redrivenOf(record)?.letter.endsWith(`@${topicId}`)
      this.#sent.set(id, { offset: record.offset, timestamp: record.timestamp, ends: isOwn ? ends : undefined })
    }
  }
}
