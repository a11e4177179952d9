/**
 * Follows the leaders in the metadata of the running nodes.
 *
 * Measures how long partitions have no running leader, and asks for a probe whenever a partition loses a replica or
 * gets another leader. A leadership has moved when every running broker knows the new leader.
 */
import { emptyImage, type MetadataImage } from "../../src/broker/metadata/image.js"
import { partitionName } from "./ledger.js"
import type { Member, Nodes } from "./nodes.js"
import { type Placed, partitionsOf } from "./spread.js"

/** The precision of the measured times. */
const lookMs = 1

export interface Takeover {
  readonly heir: number
  readonly leaderlessMs: number
}

export class Leaderships {
  takeovers: Takeover[] = []
  #orphans: (Placed & { readonly sinceMs: number })[] = []
  #newest: MetadataImage = emptyImage
  #common: MetadataImage = emptyImage

  constructor(
    private readonly nodes: Nodes,
    private readonly probe: (name: string) => void,
  ) {
    this.#look()
  }

  get areAllLed(): boolean {
    return this.#orphans.length === 0
  }

  /** To be called at the moment when these nodes have ended. */
  lost(members: readonly Member[]): void {
    const ids = new Set(members.map(({ id }) => id))
    for (const placed of partitionsOf(this.nodes.commonImage)) {
      const { topic, index, state } = placed
      if (ids.has(state.leader)) this.#orphans.push({ ...placed, sinceMs: this.nodes.world.nowMs })
      if (state.isr.some((id) => ids.has(id))) this.probe(partitionName(topic.name, index))
    }
  }

  #look(): void {
    const { nodes } = this
    this.#probeNewLeaders(nodes.newestImage)
    if (!this.areAllLed) this.#findHeirs(nodes.commonImage)
    nodes.world.at(lookMs, "look at the leaders", () => this.#look())
  }

  #probeNewLeaders(image: MetadataImage): void {
    const before = this.#newest
    if (image.offset <= before.offset) return
    this.#newest = image
    for (const name of image.topics.changedKeys(before.topics))
      for (const [index, { leaderEpoch }] of before.topics.get(name)?.partitions.entries() ?? [])
        if (image.topics.get(name)!.partitions[index]!.leaderEpoch !== leaderEpoch)
          this.probe(partitionName(name, index))
  }

  #findHeirs(image: MetadataImage): void {
    if (image === this.#common) return
    this.#common = image
    this.#orphans = this.#orphans.filter(({ topic, index, sinceMs }) => {
      const heir = image.topics.get(topic.name)!.partitions[index]!.leader
      if (!this.nodes.isRunning(heir)) return true
      this.takeovers.push({ heir, leaderlessMs: this.nodes.world.nowMs - sinceMs })
      return false
    })
  }
}
