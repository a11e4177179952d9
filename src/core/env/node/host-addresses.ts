/**
 * Looks up the addresses of host names, and gives the last known ones while a lookup is slow or fails.
 *
 * Each use begins a lookup, so a changed address is found as soon as the resolver has it. A lookup blocks one of the
 * threads that the disk needs too. Invariant: at most one lookup of a name runs at a time.
 */
import dns, { type LookupAddress } from "node:dns"
import type { Timers } from "../env.js"
import { resultWithin } from "../waiting.js"
import { NodeTimers } from "./timers.js"

/** A resolver that works answers within this time. After it, the last known addresses are used. */
export const quickLookupMs = 50
/** The name that was not used for the longest time is forgotten first. */
export const knownHostsMax = 1024

export type Addresses = readonly LookupAddress[]

export interface FoundAddresses {
  /** In the order of the resolver. */
  readonly addresses: Addresses
  /** Only if `addresses` are from an earlier lookup: the result of the running one. Undefined: it has failed. */
  readonly newer?: Promise<Addresses | undefined>
}

interface Lookup {
  readonly result: Promise<Addresses>
  /** Undefined: it has failed, or is not quick. Never rejects. */
  readonly quickResult: Promise<Addresses | undefined>
}

export class HostAddresses {
  readonly #known = new Map<string, Addresses>()
  readonly #running = new Map<string, Lookup>()

  constructor(
    private readonly timers: Pick<Timers, "after">,
    private readonly lookUp: (host: string) => Promise<Addresses>,
  ) {}

  /** Rejects with the error of the resolver if no address is known. */
  async find(host: string): Promise<FoundAddresses> {
    const { result, quickResult } = this.#running.get(host) ?? this.#begin(host)
    const quick = await quickResult
    if (quick !== undefined) return { addresses: quick }
    const known = this.#known.get(host)
    return known === undefined ? { addresses: await result } : { addresses: known, newer: result.catch(nothing) }
  }

  /** Begins a lookup if the name has no known address. */
  prepare(host: string): void {
    if (!this.#known.has(host) && !this.#running.has(host)) this.#begin(host)
  }

  #begin(host: string): Lookup {
    const result = this.lookUp(host).then(
      (addresses) => {
        this.#running.delete(host)
        this.#known.delete(host)
        this.#known.set(host, addresses)
        if (this.#known.size > knownHostsMax) this.#known.delete(this.#known.keys().next().value!)
        return addresses
      },
      (error: unknown) => {
        this.#running.delete(host)
        // The address stays also after ENOTFOUND, which some systems report for a resolver that fails.
        throw error
      },
    )
    const begun = { result, quickResult: resultWithin(this.timers, quickLookupMs, result.catch(nothing)) }
    this.#running.set(host, begun)
    return begun
  }
}

const nothing = (): undefined => undefined

/** Does what `socket.connect` does, so it also calls a `dns.lookup` that the program has replaced. */
function lookUp(host: string): Promise<Addresses> {
  const hints = process.platform === "win32" ? 0 : dns.ADDRCONFIG
  return new Promise((resolve, reject) =>
    dns.lookup(host, { all: true, hints }, (error, addresses) => (error ? reject(error) : resolve(addresses))),
  )
}

/** All clients and nodes of a process share it, as they share the threads. */
export const hostAddresses = new HostAddresses(new NodeTimers(), lookUp)
