/**
 * The connections to the other nodes of the quorum, and their addresses.
 *
 * A connection returns responses in order, and a fetch waits at the leader. So fetches have a separate connection,
 * because otherwise a vote would wait for them.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { ConnectPeer, Peer, PeerAddress } from "../../core/net/peer.js"
import { type AddressSearch, sameAddress } from "./address-search.js"
import type { VoterSet } from "./voter-set.js"

/** A node that has not answered a fetch is left out this many times in the search for the leader. */
const skippedTurnsMax = 4

export class QuorumPeers {
  readonly #voters = new Map<BrokerId, Peer>()
  #fetchPeer: Peer | undefined
  #fetchInFlight = false
  #leader: { readonly id: BrokerId; readonly epoch: number; readonly address: PeerAddress } | undefined
  #nextServer = 0
  #silent: { readonly address: PeerAddress; turnsLeft: number } | undefined
  #closed = false

  constructor(
    private readonly connect: ConnectPeer,
    private readonly self: BrokerId,
    private readonly listenerName: string,
    private readonly bootstrapServers: readonly PeerAddress[],
    private readonly voters: () => VoterSet,
    private readonly addresses: AddressSearch,
    private readonly hasSeveralListeners = false,
  ) {}

  /** A leader reports its own address. */
  learn(id: BrokerId, epoch: number, address: PeerAddress | undefined): void {
    if (address === undefined || address.port <= 0 || id < 0 || id === this.self) return
    if (this.#leader === undefined || epoch >= this.#leader.epoch) this.#leader = { id, epoch, address }
  }

  addressOf(id: BrokerId): PeerAddress | undefined {
    const announced = this.#announcedBy(id)
    return announced && this.addresses.addressOf(id, announced)
  }

  /**
   * Searches for the nodes that should be at an address where a request has failed. An error in a response counts too,
   * because the address may lead to another node.
   */
  onFailed(address: PeerAddress): void {
    if (this.#closed) return
    for (const id of new Set([...this.voters().ids, this.#leader?.id ?? this.self]))
      if (id !== this.self && sameAddress(this.addressOf(id), address))
        void this.addresses.search(id, this.#announcedBy(id)!)
  }

  /** A fetch got no response in time. */
  onSilent(address: PeerAddress): void {
    this.#silent = { address, turnsLeft: skippedTurnsMax }
  }

  #announcedBy(id: BrokerId): PeerAddress | undefined {
    const recorded = this.voters().addressOf(id, this.listenerName)
    const reported = this.#leader?.id === id ? this.#leader.address : undefined
    // The address that the leader reports is newer than those in the settings and the log. But it may belong to another
    // listener, which has another security protocol.
    return this.hasSeveralListeners ? (recorded ?? reported) : (reported ?? recorded)
  }

  /** The connection for all requests except fetches. Undefined: the node's address is unknown. */
  voter(id: BrokerId): Peer | undefined {
    const address = this.addressOf(id)
    if (address === undefined || this.#closed) return undefined
    let peer = this.#voters.get(id)
    if (peer !== undefined && !sameAddress(peer.address, address)) {
      peer.close()
      peer = undefined
    }
    peer ??= this.connect(address)
    this.#voters.set(id, peer)
    return peer
  }

  /**
   * The connection for fetches to node `id`. -1: the next node that may know the leader. Cancels a fetch to another
   * node.
   */
  fetchFrom(id: BrokerId): Peer | undefined {
    if (this.#closed) return undefined
    const address = id === -1 ? this.#nextCandidate() : this.addressOf(id)
    if (address === undefined) return undefined
    if (this.#fetchPeer !== undefined && (this.#fetchInFlight || !sameAddress(this.#fetchPeer.address, address))) {
      this.#fetchPeer.close()
      this.#fetchPeer = undefined
    }
    return (this.#fetchPeer ??= this.connect(address))
  }

  /** Runs one request on the connection for fetches. */
  async duringFetch<T>(peer: Peer, request: () => Promise<T>): Promise<T> {
    this.#fetchInFlight = true
    try {
      return await request()
    } finally {
      if (this.#fetchPeer === peer) this.#fetchInFlight = false
    }
  }

  /**
   * Voters and bootstrap servers in turn. The former leader is often silent, and each question to it would cost a whole
   * time limit. Of many brokers on a machine, one would always draw it.
   */
  #nextCandidate(): PeerAddress | undefined {
    const known = this.voters()
      .ids.filter((id) => id !== this.self)
      .flatMap((id) => this.addressOf(id) ?? [])
    const candidates = [...known]
    for (const server of this.bootstrapServers)
      if (!candidates.some((each) => sameAddress(each, server))) candidates.push(server)
    const next = (): PeerAddress | undefined => candidates[this.#nextServer++ % Math.max(1, candidates.length)]
    const [address, silent] = [next(), this.#silent]
    if (silent === undefined || silent.turnsLeft === 0 || !sameAddress(address, silent.address)) return address
    silent.turnsLeft--
    return next()
  }

  close(): void {
    this.#closed = true
    for (const peer of this.#voters.values()) peer.close()
    this.#voters.clear()
    this.#fetchPeer?.close()
    this.#fetchPeer = undefined
  }
}
