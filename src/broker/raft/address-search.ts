/**
 * Finds a controller at an address in this node's settings, when the address that it has announced does not work.
 *
 * Only a leader can correct an address in the log, and voters with wrong addresses cannot elect one. The settings can
 * be out of date too, so an address is used only after the wanted node has introduced itself there.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { PeerAddress } from "../../core/net/peer.js"
import { askOnce, type MeetingOptions } from "./meeting.js"

/** The shortest time between two searches for one node. */
const searchPauseMs = 500

export const sameAddress = (a: PeerAddress | undefined, b: PeerAddress): boolean =>
  a?.host === b.host && a.port === b.port

export class AddressSearch {
  readonly #found = new Map<BrokerId, { readonly announced: PeerAddress; readonly address: PeerAddress }>()
  readonly #notBeforeMs = new Map<BrokerId, number>()

  constructor(private readonly options: MeetingOptions) {}

  /** The address to use for a node. The result of a search counts until the node announces another address. */
  addressOf(id: BrokerId, announced: PeerAddress): PeerAddress {
    const found = this.#found.get(id)
    return found !== undefined && sameAddress(found.announced, announced) ? found.address : announced
  }

  /** Asks all possible addresses of the node, and keeps the current one if the node responds there. */
  async search(id: BrokerId, announced: PeerAddress): Promise<void> {
    const { env, voters, bootstrapServers, clusterId } = this.options
    const entry = voters.find((voter) => voter.id === id)
    const configured: readonly PeerAddress[] = entry === undefined ? bootstrapServers : [entry]
    if (configured.length === 0 || configured.some((each) => sameAddress(each, announced))) return
    if (env.clock.monotonicMs() < (this.#notBeforeMs.get(id) ?? Number.NEGATIVE_INFINITY)) return
    this.#notBeforeMs.set(id, Number.POSITIVE_INFINITY)
    const current = this.addressOf(id, announced)
    const addresses = [current, ...[announced, ...configured].filter((each) => !sameAddress(each, current))]
    const nodes = await Promise.all(addresses.map((each) => askOnce(this.options, each)))
    this.#notBeforeMs.set(id, env.clock.monotonicMs() + searchPauseMs)
    const address = addresses[nodes.findIndex((node) => node?.nodeId === id && node.clusterId === clusterId)]
    if (address === undefined || address === current) return
    this.#found.set(id, { announced, address })
    env.log.log("info", "a controller does not respond at its address, and was found at another one", {
      controller: id,
      failed: `${current.host}:${current.port}`,
      found: `${address.host}:${address.port}`,
    })
  }
}
