/** Asks the leaders of partitions, on this broker or others, for what a coordinator needs to measure the lag. */
import { groupBy } from "../../../core/base/group-by.js"
import type { BrokerId, Offset } from "../../../core/base/ids.js"
import type { LogRange } from "../../../core/base/lag.js"
import type { Env } from "../../../core/env/env.js"
import { resultWithin } from "../../../core/env/waiting.js"
import type { MetadataImage } from "../../metadata/image.js"
import type { BrokerPeers } from "../../../core/net/broker-peers.js"
import { PeerError } from "../../../core/net/peer.js"
import { describePositions } from "../../../core/protocol/messages/describe-positions.js"

/** See the fields of DescribePositions. */
export interface Position {
  readonly topic: string
  readonly partition: number
  readonly offset: Offset
  readonly shareGroupId?: string
  readonly asksBytes?: boolean
}

export interface DescribedPosition extends LogRange {
  readonly ageMs: number
  readonly delayed: number
  readonly bytes: number
}

export const unknownPosition: DescribedPosition = { start: -1, end: -1, ageMs: -1, delayed: 0, bytes: -1 }

/** A scrape has four steps that wait: groups, share states, ranges and ages. Prometheus gives it 10 s by default. */
export const lagStepMsMax = 2000

export interface LeadersOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly image: () => MetadataImage
  readonly peers: BrokerPeers
  readonly describeHere: (positions: readonly Position[]) => Promise<readonly DescribedPosition[]>
}

export class Leaders {
  constructor(private readonly options: LeadersOptions) {}

  /** Sends one request to each leader. The results have the order of `positions`. Late ones are unknown. */
  async describe(positions: readonly Position[]): Promise<DescribedPosition[]> {
    const { topics } = this.options.image()
    const byLeader = groupBy(
      positions,
      ({ topic, partition }) => topics.get(topic)?.partitions[partition]?.leader ?? -1,
    )
    const found = new Map<Position | undefined, DescribedPosition>()
    const calls = [...byLeader].map(async ([leader, own]) => {
      for (const [index, described] of (await this.#ask(leader, own)).entries()) found.set(own[index], described)
    })
    await resultWithin(this.options.env.timers, lagStepMsMax, Promise.all(calls))
    return positions.map((each) => found.get(each) ?? unknownPosition)
  }

  async #ask(leader: BrokerId, positions: Position[]): Promise<readonly DescribedPosition[]> {
    const { nodeId, peers, describeHere } = this.options
    if (leader === nodeId) return describeHere(positions)
    try {
      const answer = await peers.of(leader)?.request(describePositions, { positions }, { timeoutMs: lagStepMsMax })
      answer?.release()
      return answer?.response.positions ?? []
    } catch (error) {
      if (error instanceof PeerError) return []
      throw error
    }
  }
}
