/**
 * Builds the table of idempotency keys from an ordinary topic, for brokers without SyncKey.
 *
 * Each record is a request. All gateways decide the requests in the order of the topic and with its timestamps, so
 * they get the same table. A gateway that has missed the first entry of a key, because of retention, refuses the key.
 */
import { Buffer } from "node:buffer"
import { crc32c } from "../../../core/base/crc32c.js"
import { Reader } from "../../../core/base/reader.js"
import type { ConsumerRecord } from "../../../client/record.js"
import { ClientError, TimeoutError } from "../../../client/errors.js"
import { type KeyRequest, type KeyResponse, KeyTable, newKeysShare } from "../../../core/protocol/key-table.js"
import { pause } from "../../../core/env/waiting.js"
import { tooManyKeys } from "../../../core/http/idempotency.js"
import { Problem } from "../../../core/http/problem.js"
import { bool, bytes, int32, int64, string, uint32 } from "../../../core/protocol/field.js"
import { message, type MessageValue } from "../../../core/protocol/message.js"
import { earliestTimestamp, latestTimestamp, type Lookup } from "../../../client/cluster/lookup.js"
import { noBytes } from "./key-history.js"
import { stepMsMax, withRetries } from "./retries.js"

export const keyLogTopic = "__ottla-idempotency-keys"
/** For the keys of all callers in the memory of a gateway. */
const gatewayKeyBytesMax = 256 << 20

const version = 0
/** `first`: the CRC-32C of the key's first entry, if `known` is not 0. `wallMs`: the time of the gateway. */
const keyChange = message({
  name: "KeyChange",
  versions: "0",
  flexible: "0+",
  fields: { key: string(), known: int32(), entry: bytes(), renews: bool(), first: uint32(), wallMs: int64() },
})
const readOptions = { limit: Number.POSITIVE_INFINITY, maxBytes: 1 << 20 }
const emptyReadPauseMs = 20
/** Between two records, the broker's clock may advance by this much more than that of the gateways. */
const clockSlackMs = 1_000

/** The table has this key beside one whose first entry was missed. */
const markOf = (key: string): string => `!${key}`

export const wrongSetting = (needed: string): Problem =>
  new Problem({
    status: 503,
    slug: "not-now",
    title: "The topic of idempotency keys has a wrong setting",
    field: "header Idempotency-Key",
    detail: `the topic ${keyLogTopic} needs ${needed}`,
    remedy: "change this setting of the topic, and send the request again with the same key",
    kafka: "INVALID_CONFIG",
  })

/** The rights of one caller. */
export interface KeyLogAccess {
  readonly lookup: Lookup
  /** Resolves with the offset. */
  append(value: Buffer): Promise<number>
}

export class KeyLog {
  /** Advances as far as the clocks of both broker and gateways, so that no single wrong clock ends keys early. */
  #timeMs = 0
  #last: { readonly timestamp: number; readonly wallMs: number } | undefined
  #table = this.#newTable()
  #topicId = ""
  #nextOffset = 0
  /** Of the last record without the time of the broker. Such records are ignored. */
  #untimedOffset = -1
  #reading: Promise<void> | undefined

  has(key: string): boolean {
    return this.#table.has(key)
  }

  /** Reads the present records without writing. Errors: as `Lookup.offsetAt`. */
  async catchUp(lookup: Lookup): Promise<void> {
    await this.#readPast(lookup, (await lookup.offsetAt(keyLogTopic, 0, latestTimestamp)) - 1)
  }

  /** Like SyncKey. A request that only reads is appended too, because that shows the end and the time of the topic. */
  async sync(access: KeyLogAccess, request: KeyRequest): Promise<KeyResponse> {
    const { key, known, entry } = request
    if (entry.length > 0 && this.#table.bytes >= gatewayKeyBytesMax * (known === 0 ? newKeysShare : 1))
      throw tooManyKeys("this gateway")
    const wallMs = access.lookup.env.clock.wallMs()
    const change = keyChange.encodeToBuffer({ ...request, first: this.#firstOf(key), wallMs }, version)
    const [table, readBefore] = [this.#table, this.#nextOffset]
    const offset = await access.append(Buffer.concat([Buffer.of(version), change]))
    if (table === this.#table && offset < readBefore) this.#restart(0)
    await this.#readPast(access.lookup, offset)
    if (this.#untimedOffset >= offset) throw wrongSetting("message.timestamp.type=LogAppendTime")
    if (this.#table.has(markOf(key))) {
      const what = `the start of the Idempotency-Key is no longer in ${keyLogTopic}, so only an older gateway knows it`
      throw new ClientError("OFFSET_OUT_OF_RANGE", what, false)
    }
    return this.#table.decide({ key, known, entry: noBytes, renews: false }, 0).response
  }

  async #readPast(lookup: Lookup, offset: number): Promise<void> {
    const { clock, timers } = lookup.env
    for (let endMs = clock.monotonicMs() + stepMsMax; this.#nextOffset <= offset;) {
      const before = this.#nextOffset
      // The error of another caller says nothing about this one.
      if (this.#reading !== undefined) await this.#reading.catch(() => {})
      else {
        this.#reading = withRetries(lookup.cluster, () => this.#read(lookup)).finally(() => (this.#reading = undefined))
        await this.#reading
      }
      if (this.#nextOffset > before) endMs = clock.monotonicMs() + stepMsMax
      else if (clock.monotonicMs() >= endMs) throw new TimeoutError(`${keyLogTopic} does not return its last records`)
      else await pause(timers, emptyReadPauseMs)
    }
  }

  async #read(lookup: Lookup): Promise<void> {
    const { topicId } = await lookup.find(keyLogTopic)
    if (topicId !== this.#topicId) this.#restart(0)
    this.#topicId = topicId
    const table = this.#table
    const { records, nextOffset, isOutOfRange } = await lookup.read(keyLogTopic, 0, this.#nextOffset, readOptions)
    if (isOutOfRange) return this.#restart(await lookup.offsetAt(keyLogTopic, 0, earliestTimestamp))
    if (table !== this.#table) return
    for (const record of records) {
      this.#apply(record)
      this.#nextOffset = Number(record.offset) + 1
    }
    this.#nextOffset = nextOffset
  }

  #apply({ offset, value, timestamp, timestampType }: ConsumerRecord): void {
    const change = decoded(value)
    if (change === undefined) return
    if (timestampType !== "LogAppendTime") {
      this.#untimedOffset = Number(offset)
      return
    }
    const table = this.#table
    const now = { timestamp, wallMs: Number(change.wallMs) }
    const last = this.#last ?? now
    this.#last = now
    const passedMs = Math.min(timestamp - last.timestamp, Math.abs(now.wallMs - last.wallMs) + clockSlackMs)
    if (passedMs > 0) {
      this.#timeMs += passedMs
      for (let expired = table.expired(); expired.length > 0; expired = table.expired())
        for (const record of expired) table.replay(record)
    }
    if (change.entry.length === 0 && !change.renews) return
    const { key, known, first } = change
    if (table.has(markOf(key)) || (known > 0 && first !== this.#firstOf(key)))
      table.replay({ key: markOf(key), index: 0, value: noBytes })
    else for (const record of table.decide(change, 0).records) table.replay(record)
  }

  #firstOf(key: string): number {
    const entry = this.#table.first(key) ?? noBytes
    return crc32c(entry, 0, entry.length)
  }

  #restart(offset: number): void {
    this.#table = this.#newTable()
    this.#last = undefined
    this.#nextOffset = offset
    this.#untimedOffset = -1
  }

  #newTable(): KeyTable {
    return new KeyTable({ monotonicMs: () => this.#timeMs })
  }
}

/** Undefined: another program has written the record. */
function decoded(value: Buffer | null): MessageValue<typeof keyChange> | undefined {
  try {
    return value?.[0] === version ? keyChange.decode(new Reader(value, 1), version) : undefined
  } catch {
    return undefined
  }
}
