/** Judges what the waiters of jobs have got. Times are those of the world. */
import { ViolationError } from "../../history.js"

export interface Sent {
  /** It grows with the offset. */
  readonly id: number
  readonly key: string
  readonly isTombstone: boolean
  readonly sentMs: number
}

/** A call of the handler. It returns or throws its index in the list of all calls. */
export interface HandlerCall {
  readonly id: number
  readonly startMs: number
  ending?: "done" | "failed"
}

export interface Waited {
  /** The waiter has begun after the send of this job. */
  readonly after: Sent
  /** `exhausted`: the broker has given up a job whose workers have crashed. */
  readonly outcome: { readonly ending: "done" | "failed"; readonly call: number } | "cancelled" | "exhausted"
}

export interface History {
  readonly unique: "first" | "last"
  readonly sent: readonly Sent[]
  readonly calls: readonly HandlerCall[]
  /** The jobs with a dead letter from the broker. */
  readonly exhausted: ReadonlySet<number>
}

/** Errors: ViolationError. */
export function judgeOutcomes({ unique, sent, calls, exhausted }: History, waits: readonly Waited[]): void {
  const endingCalls = new Map<number, number>()
  for (const { after, outcome } of waits) {
    const fail = (why: string): never => {
      throw new ViolationError(`outcome: the waiter of job ${after.id} has got ${JSON.stringify(outcome)}, ${why}`)
    }
    const ofKey = sent.filter(({ key }) => key === after.key)
    /** With "first", a job gives way to an earlier one that starts once more. */
    const standsFor = (id: number, startMs: number): boolean =>
      ofKey.some((each) => each.id === id) && (id >= after.id || (unique === "first" && startMs >= after.sentMs))
    if (outcome === "cancelled") {
      if (!ofKey.some(({ id, isTombstone }) => isTombstone && id > after.id)) fail("but no tombstone follows it")
    } else if (outcome === "exhausted") {
      if (![...exhausted].some((id) => standsFor(id, Number.POSITIVE_INFINITY))) fail("but there is no such letter")
    } else {
      const call = calls[outcome.call]
      if (call?.ending !== outcome.ending) fail("but that call has ended otherwise")
      if (!standsFor(call!.id, call!.startMs)) fail(`which is that of job ${call!.id}`)
      if (endingCalls.getOrInsert(call!.id, outcome.call) !== outcome.call) fail("and another waiter another outcome")
    }
  }
}
