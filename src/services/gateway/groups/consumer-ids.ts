/**
 * Creates and reads the ids of one caller's consumers. An id has the options that the coordinator does not store, so
 * any gateway can continue the consumer.
 */
import type { Isolation } from "../../../client/cluster/lookup.js"
import type { Random } from "../../../core/env/env.js"
import { digestIn, readToken, type Scope, writeToken } from "../tokens.js"

export const leaseMsDefault = 60_000
export const leaseMsMin = 1_000
export const leaseMsMax = 3_600_000
const memberIdBytes = 16

export interface ConsumerOptions {
  readonly from: "earliest" | "latest"
  readonly leaseMs: number
  readonly isolation: Isolation
}

export interface ReadId {
  readonly options: ConsumerOptions
  hasName(name: string | undefined): boolean
}

const numberOf = (name: string): number => digestIn([], name, 4).readInt32BE()

export class ConsumerIds {
  constructor(
    private readonly random: Random,
    /** See `Credentials.identity`. Empty: the caller has no credentials. */
    private readonly identity: string,
  ) {}

  /** `wallMs`: the present time. Only a node of 0.7 uses it, for a partition without a commit. */
  create(
    group: string,
    name: string | undefined,
    { from, leaseMs, isolation }: ConsumerOptions,
    wallMs: number,
  ): string {
    return writeToken(this.#scopeOf(group), (writer) => {
      writer.uuid(this.random.uuid())
      writer.int32(numberOf(name ?? ""))
      writer.bool(from === "latest")
      writer.bool(isolation === "read_committed")
      writer.int32(leaseMs)
      writer.varlong(Math.floor(wallMs))
    })
  }

  /** Undefined: it is not an id of this caller in this group. */
  read(group: string, consumerId: string): ReadId | undefined {
    return readToken(this.#scopeOf(group), consumerId, (reader) => {
      reader.uuid()
      const nameNumber = reader.int32()
      const from = reader.bool() ? "latest" : "earliest"
      const firstIsCommitted = reader.bool()
      const leaseMs = Math.min(leaseMsMax, reader.int32())
      reader.varlong()
      // An id of 0.7 has the isolation again in a last field. Only that one tells a default isolation.
      const isCommitted = reader.remaining > 0 ? reader.bool() : firstIsCommitted
      const options: ConsumerOptions = {
        from,
        leaseMs,
        isolation: isCommitted ? "read_committed" : "read_uncommitted",
      }
      return { options, hasName: (name) => name !== undefined && numberOf(name) === nameNumber }
    })
  }

  /** It depends on the caller, so no id leads to the member of another caller. */
  memberIdOf(group: string, consumerId: string): string {
    return digestIn(this.#scopeOf(group), consumerId, memberIdBytes).toString("base64url")
  }

  #scopeOf(group: string): Scope {
    return ["consumer 1", this.identity, group]
  }
}
