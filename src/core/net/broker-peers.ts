/** Keeps one connection to each broker that is asked, and replaces it when the broker has a new address. */
import type { BrokerId } from "../base/ids.js"
import type { ConnectPeer, Peer, PeerAddress } from "./peer.js"

export class BrokerPeers {
  readonly #peers = new Map<BrokerId, Peer>()

  constructor(
    private readonly options: {
      readonly connect: ConnectPeer
      readonly endpointOf: (brokerId: BrokerId) => PeerAddress | undefined
    },
  ) {}

  /** Undefined: the address of the broker is unknown. */
  of(brokerId: BrokerId): Peer | undefined {
    const address = brokerId < 0 ? undefined : this.options.endpointOf(brokerId)
    if (address === undefined) return undefined
    let peer = this.#peers.get(brokerId)
    if (peer?.address.host !== address.host || peer.address.port !== address.port) {
      peer?.close()
      this.#peers.set(brokerId, (peer = this.options.connect(address)))
    }
    return peer
  }

  /** Ends the requests to all other brokers. */
  keepOnly(isKept: (brokerId: BrokerId) => boolean): void {
    for (const [brokerId, peer] of this.#peers) {
      if (isKept(brokerId)) continue
      peer.close()
      this.#peers.delete(brokerId)
    }
  }

  close(): void {
    this.keepOnly(() => false)
  }
}
