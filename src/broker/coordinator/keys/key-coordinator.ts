/** Stores idempotency keys in the partitions of `__idempotency_keys` that this broker leads. */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import type { Clock } from "../../../core/env/env.js"
import { Budget, type BudgetClient } from "../../../core/observe/budget.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { ShardCodec, ShardState, ShardTimers } from "../shard.js"
import { Shards, type ShardsOptions } from "../shards.js"
import {
  type KeyRecord,
  type KeyRequest,
  type KeyResponse,
  KeyTable,
  refusedKey,
} from "../../../core/protocol/key-table.js"

export const idempotencyKeysTopic = "__idempotency_keys"

const version = 0
const digestBytes = 16
const writeTimeoutMs = 5_000
/** The time between two searches for expired keys. `busy`: the last one has found some. */
const sweepMs = { idle: 10_000, busy: 500 }

/** The key of a record has the version, the digest of principal and key, and the index. The value is the entry. */
const codec: ShardCodec<KeyRecord> = {
  write({ key, index, value }, writer) {
    writer.int16(version)
    writer.raw(Buffer.from(key, "latin1"))
    writer.int32(index)
    const valueAt = writer.length
    if (value !== null) writer.raw(value)
    return valueAt
  },
  decode({ reader, keyAt, keyBytes, valueAt, valueBytes }) {
    reader.position = keyAt
    if (keyBytes !== 2 + digestBytes + 4 || reader.int16() !== version) return undefined
    const key = reader.view(digestBytes).toString("latin1")
    const index = reader.uint32()
    if (valueBytes < 0) return { key, index, value: null }
    reader.position = valueAt
    return { key, index, value: reader.view(valueBytes) }
  },
}

class KeyShard extends KeyTable implements ShardState<KeyRecord> {
  constructor(
    clock: Clock,
    private readonly timers: ShardTimers<KeyRecord>,
  ) {
    super(clock)
  }

  loaded(): void {
    this.#sweepAfter(sweepMs.idle)
  }

  unloaded(): void {}

  #sweepAfter(delayMs: number): void {
    this.timers.schedule("expiry", delayMs, () => {
      const records = this.expired()
      this.#sweepAfter(records.length > 0 ? sweepMs.busy : sweepMs.idle)
      return { records, mayBeSplit: true }
    })
  }
}

type Options = Pick<ShardsOptions<KeyShard, KeyRecord>, "env" | "replicas" | "image" | "batchBytesMax" | "onBroken">

export class KeyCoordinator {
  readonly budget: Budget
  readonly shards: Shards<KeyShard, KeyRecord>

  constructor(
    options: Options,
    private readonly bytesMax: number,
  ) {
    this.shards = new Shards({
      ...options,
      topic: idempotencyKeysTopic,
      codec,
      writeTimeoutMs,
      newState: (shard) => new KeyShard(options.env.clock, shard),
    })
    this.budget = new Budget(options.env, {
      name: "idempotency-keys",
      kind: "memory",
      what: "for idempotency keys",
      isBytes: true,
      remedy: "raise ottla.idempotency.keys.bytes.max, or send more records with each key",
      used: () => this.#bytes,
      limit: () => bytesMax,
    })
  }

  get #bytes(): number {
    return this.shards.active().reduce((sum, { state }) => sum + state.bytes, 0)
  }

  /** Responds when all that the response contains is committed. */
  sync(request: KeyRequest, client: BudgetClient): Promise<KeyResponse> {
    const digest = createHash("sha256")
      .update(JSON.stringify([client.principal, request.key]))
      .digest()
    // The memory of the request is used again.
    const own = { ...request, key: digest.toString("latin1", 0, digestBytes), entry: Buffer.from(request.entry) }
    return this.shards.askInTime(request.key, refusedKey, (state, respond) => {
      const { records, response } = state.decide(own, this.#bytes / this.bytesMax)
      if (response.errorCode !== Errors.NONE) this.budget.refuse(client)
      return { records, onWritten: (error) => respond(error === Errors.NONE ? response : refusedKey(error)) }
    })
  }
}
