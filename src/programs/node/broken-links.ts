/**
 * Finds brokers that the controller hears from, but that this broker cannot reach.
 *
 * A leader that answers no fetch is asked on another connection, so a large response on a slow link does not count.
 * The questions go on until the broker answers, also after it has lost its leaderships. A broker that accepts the
 * connection and is only late has a working link: `replication/commit-waits` finds a slow one.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { Pauses } from "../../core/env/waiting.js"
import type { MetadataImage } from "../../broker/metadata/image.js"
import type { BrokerPeers } from "../../core/net/broker-peers.js"
import { PeerError } from "../../core/net/peer.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"

/** A fetch is overdue for this long before the first question. */
export const overdueMs = 1000
const answerMs = 2000
const askAgainMs = 500
/** Longer than a session, so that a broker that has ended or hangs is fenced instead. */
const brokenAfterMs = 4000

export interface BrokenLinksOptions {
  readonly env: Env
  readonly peers: BrokerPeers
  readonly image: () => MetadataImage
  readonly silentLeaders: (overdueMs: number) => Iterable<BrokerId>
  /** Receives the result. */
  readonly unreachable: Set<BrokerId>
  readonly onBroken: (error: unknown) => void
}

export class BrokenLinks {
  readonly #suspects = new Set<BrokerId>()
  readonly #pauses: Pauses
  #forgottenMs = Number.NEGATIVE_INFINITY

  constructor(private readonly options: BrokenLinksOptions) {
    this.#pauses = new Pauses(options.env.timers)
  }

  /** To be called regularly. */
  check(): void {
    for (const brokerId of this.options.silentLeaders(overdueMs)) this.suspect(brokerId)
  }

  /** Asks the broker until it answers. */
  suspect(brokerId: BrokerId): void {
    if (!this.#suspects.has(brokerId)) this.#watch(brokerId).catch(this.options.onBroken)
  }

  /** The failures so far do not count. */
  forget(): void {
    this.#forgottenMs = this.options.env.clock.monotonicMs()
    this.options.unreachable.clear()
  }

  stop(): void {
    this.#pauses.end()
    this.options.peers.close()
  }

  async #watch(brokerId: BrokerId): Promise<void> {
    const { env, image, peers, unreachable } = this.options
    const sinceMs = env.clock.monotonicMs()
    const isServing = (): boolean => !this.#pauses.isOver && image().brokers.get(brokerId)?.fenced === false
    this.#suspects.add(brokerId)
    for (let failures = 1; isServing(); failures++) {
      const problem = await this.#ask(brokerId)
      if (problem === undefined || !isServing()) break
      // One late answer can be a pause of this process.
      const isBroken = failures > 1 && env.clock.monotonicMs() - Math.max(sinceMs, this.#forgottenMs) >= brokenAfterMs
      if (isBroken && !unreachable.has(brokerId)) {
        unreachable.add(brokerId)
        env.log.log("warn", "another broker cannot be reached, although it is not fenced", { brokerId, problem })
      }
      await this.#pauses.pause(askAgainMs)
    }
    unreachable.delete(brokerId)
    this.#suspects.delete(brokerId)
    if (this.#suspects.size === 0) peers.close()
  }

  /** Undefined: the broker has answered, is only slow, or has no address for other brokers. */
  async #ask(brokerId: BrokerId): Promise<string | undefined> {
    const peer = this.options.peers.of(brokerId)
    try {
      const request = { clientSoftwareName: "ottla", clientSoftwareVersion: "0" }
      const answer = await peer?.request(apiVersions, request, { timeoutMs: answerMs })
      answer?.release()
      return undefined
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return error.code === "timed out" && peer?.isAccepted === true ? undefined : error.message
    }
  }
}
