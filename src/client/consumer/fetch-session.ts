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

type TopicPartition = Pick<Terms, "topic" | "partition">

const newSession = 0

export class FetchSession {
  #id = newSession
  #epoch = initialSessionEpoch
  #sent = new Map<string, Terms>()
  readonly #kept = new Map<string, Terms>()
  readonly #topicsById = new Map<string, string>()

  /** A partition of the last request stays in all later ones with the same terms, until `release`. */
  keep(partition: TopicPartition): void {
    move(keyOf(partition), this.#sent, this.#kept)
  }

  release(partition: TopicPartition): void {
    move(keyOf(partition), this.#kept, this.#sent)
  }

  /** The name of a topic in the last request. */
  topicOf(topicId: string): string | undefined {
    return this.#topicsById.get(topicId)
  }

  /** Returns the contents of a request after which the broker reads exactly `wanted` and the kept partitions. */
  ask(wanted: readonly Terms[]): Asked {
    const before = this.#sent
    this.#sent = new Map(wanted.map((terms) => [keyOf(terms), terms]))
    const sessionId = this.#id
    const sessionEpoch = this.#epoch
    if (this.#kept.size === 0) this.#topicsById.clear()
    for (const { topicId, topic } of wanted) this.#topicsById.set(topicId, topic)
    if (sessionEpoch === initialSessionEpoch)
      return { sessionId, sessionEpoch, named: [...this.#kept.values(), ...wanted], forgotten: [] }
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
  needsReport(partition: TopicPartition): void {
    if (this.#sent.has(keyOf(partition))) this.#epoch = initialSessionEpoch
  }

  /** Ends the session, because it is not known which request the broker has processed last. */
  lost(): void {
    this.#id = newSession
    this.#epoch = initialSessionEpoch
    this.#sent.clear()
  }
}

function move(key: string, from: Map<string, Terms>, to: Map<string, Terms>): void {
  to.set(key, from.get(key)!)
  from.delete(key)
}

const keyOf = ({ topic, partition }: TopicPartition): string => `${topic}/${partition}`
const isSame = (a: Terms | undefined, b: Terms): boolean =>
  a !== undefined &&
  a.topicId === b.topicId &&
  a.fetchOffset === b.fetchOffset &&
  a.currentLeaderEpoch === b.currentLeaderEpoch &&
  a.lastFetchedEpoch === b.lastFetchedEpoch
