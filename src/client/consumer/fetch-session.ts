/**
 * The consumer's side of an incremental fetch session with one broker (KIP-227).
 *
 * A request contains only the partitions that have changed since the last one. If the broker has no session, each
 * request contains all partitions.
 */
import { Errors } from "../../core/protocol/errors.js"
import { initialSessionEpoch, nextSessionEpoch } from "../../core/protocol/session-epochs.js"

export interface Terms {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly fetchOffset: number
  readonly currentLeaderEpoch: number
  readonly lastFetchedEpoch: number
}

export interface Asked {
  readonly sessionId: number
  readonly sessionEpoch: number
  readonly named: readonly Terms[]
  readonly forgotten: readonly Terms[]
}

const newSession = 0

export class FetchSession {
  #id = newSession
  #epoch = initialSessionEpoch
  #sent = new Map<string, Terms>()

  /** Returns the contents of a request after which the broker reads exactly the partitions in `wanted`. */
  ask(wanted: readonly Terms[]): Asked {
    const before = this.#sent
    this.#sent = new Map(wanted.map((terms) => [keyOf(terms), terms]))
    const sessionId = this.#id
    const sessionEpoch = this.#epoch
    if (sessionEpoch === initialSessionEpoch) return { sessionId, sessionEpoch, named: wanted, forgotten: [] }
    const named = wanted.filter((terms) => !isSame(before.get(keyOf(terms)), terms))
    const forgotten = [...before].flatMap(([key, terms]) => {
      const now = this.#sent.get(key)
      return now === undefined || now.topicId !== terms.topicId ? [terms] : []
    })
    return { sessionId, sessionEpoch, named, forgotten }
  }

  /** Returns false if the broker no longer has the session and the request must be repeated. */
  answered(errorCode: number, sessionId: number): boolean {
    if (errorCode !== Errors.NONE) {
      // After any error, the next request creates a new session.
      this.lost()
      return false
    }
    if (sessionId === newSession) this.lost()
    else {
      this.#id = sessionId
      this.#epoch = nextSessionEpoch(this.#epoch)
    }
    return true
  }

  /**
   * The next response must contain this partition. A broker omits what it has already reported in the session, so a
   * session with this partition is replaced.
   */
  needsReport(partition: Pick<Terms, "topic" | "partition">): void {
    if (this.#sent.has(keyOf(partition))) this.#epoch = initialSessionEpoch
  }

  /** Ends the session, because it is not known which request the broker has processed last. */
  lost(): void {
    this.#id = newSession
    this.#epoch = initialSessionEpoch
    this.#sent.clear()
  }
}

const keyOf = ({ topic, partition }: Pick<Terms, "topic" | "partition">): string => `${topic}/${partition}`
const isSame = (a: Terms | undefined, b: Terms): boolean =>
  a !== undefined &&
  a.topicId === b.topicId &&
  a.fetchOffset === b.fetchOffset &&
  a.currentLeaderEpoch === b.currentLeaderEpoch &&
  a.lastFetchedEpoch === b.lastFetchedEpoch
