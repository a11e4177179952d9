/** A member that fetches one partition with Kafka's protocol, and treats its records in every possible way. */
import { type AcknowledgedRange, acknowledgeTypes } from "../../../src/broker/share/delivery-window.js"
import { type Peer, PeerError } from "../../../src/core/net/peer.js"
import type { MirrorSite } from "../../../src/programs/node/fixtures/mirror-site.js"
import { isControlBatch } from "../../../src/core/protocol/batch-header.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../src/core/protocol/message.js"
import { shareAcknowledge } from "../../../src/core/protocol/messages/share-acknowledge.js"
import { shareFetch } from "../../../src/core/protocol/messages/share-fetch.js"
import { notBeforeHeader, parseNotBefore } from "../../../src/core/protocol/not-before.js"
import { batchesIn, recordsOf } from "../../../src/core/protocol/record-batch.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { expect } from "../mirror/model.js"
import type { Delivery, PartitionModel, Time } from "./model.js"
import type { Options } from "./options.js"

export const groupId = "g"
const { gap, accept, release, reject, renew } = acknowledgeTypes

type Decision = readonly [delivery: Delivery, type: number]
type Fetched = ResponseOf<typeof shareFetch>["responses"][number]["partitions"][number]

export interface WorkerHome {
  readonly site: MirrorSite
  readonly random: SeededRandom
  readonly options: Options
  readonly time: Time
  readonly counts: Record<"deliveries" | "redeliveries" | "renewals" | "refusals", number>
  /** `finishing`: members accept all records at once, and wait long for the next ones. */
  readonly phase: () => "working" | "finishing" | "over"
}

export class Worker {
  #session: { readonly brokerId: number; readonly peer: Peer; readonly sinceMs: number; epoch: number } | undefined
  #held: Delivery[] = []
  /** Locks that it has not used, but that a new session of this member would end. */
  #forgotten: Delivery[] = []
  #life = 0

  constructor(
    private readonly home: WorkerHome,
    private readonly name: string,
    private readonly index: number,
    private readonly model: PartitionModel,
  ) {}

  async run(): Promise<void> {
    const { site, random, options, phase } = this.home
    while (phase() !== "over") {
      const { leader } = site.partition(this.index)
      // A member may learn late that the leader has moved.
      if (this.#session !== undefined && this.#session.brokerId !== leader && random.chance(0.4)) this.#disconnect()
      if (this.#session === undefined && !site.nodes.has(leader)) {
        await site.world.sleep(100)
        continue
      }
      this.#session ??= { brokerId: leader, peer: site.connect(leader), sinceMs: site.world.nowMs, epoch: 0 }
      const isWorking = phase() === "working"
      if (isWorking && random.chance(0.5)) await site.world.sleep(random.magnitude(1, 0.8 * options.lockMs))
      const choice = isWorking && this.#session.epoch > 0 ? random.int(40) : -1
      if (choice === 0) this.#disconnect()
      else if (choice === 1) await this.#acknowledge(this.#decide(), true)
      else if (choice === 2) this.#forgotten.push(...this.#held.splice(0, 2))
      else if (choice === 3 || choice === 4) await this.#acknowledgeForeign()
      else if (choice >= 5 && choice < 12) await this.#acknowledge(this.#held.map((each) => [each, renew]))
      else if (choice >= 12 && choice < 20) await this.#acknowledge(this.#decide())
      else await this.#fetch(this.#decide())
    }
    this.#disconnect()
  }

  #giveUpAll(): void {
    for (const each of [...this.#held.splice(0), ...this.#forgotten.splice(0)])
      each.givenUpMs = Math.min(each.givenUpMs, this.home.time.nowMs)
  }

  #disconnect(): void {
    this.#giveUpAll()
    this.#session?.peer.close()
    this.#session = undefined
    this.#life++
  }

  /** Takes some of its records, and decides about each. */
  #decide(): Decision[] {
    const { random, options, phase, time } = this.home
    const isWorking = phase() === "working"
    const keepChance = isWorking ? random.pick([0, 0, 0.3]) : 0
    const decisions: Decision[] = []
    this.#held = this.#held.filter((delivery) => {
      if (random.chance(keepChance)) return true
      const failure = isWorking && random.chance(options.releaseChance) ? release : undefined
      const type = delivery.value === undefined ? gap : (failure ?? (random.chance(0.1) ? reject : accept))
      if (type === release) delivery.givenUpMs = time.nowMs
      else delivery.finish = "possible"
      delivery.wasRejected = type === reject
      decisions.push([delivery, type])
      return false
    })
    return decisions
  }

  #request(decisions: readonly Decision[]) {
    const acknowledgementBatches: (AcknowledgedRange & { lastOffset: number; acknowledgeTypes: number[] })[] = []
    for (const [{ offset }, type] of decisions.toSorted((a, b) => a[0].offset - b[0].offset)) {
      const last = acknowledgementBatches.at(-1)
      if (last?.lastOffset === offset - 1) {
        last.lastOffset = offset
        last.acknowledgeTypes.push(type)
      } else acknowledgementBatches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] })
    }
    for (const { acknowledgeTypes: types } of acknowledgementBatches) if (new Set(types).size === 1) types.length = 1
    const partitions = [{ partitionIndex: this.index, acknowledgementBatches }]
    return {
      groupId,
      memberId: `${this.name}-${this.#life}`,
      shareSessionEpoch: this.#session!.epoch++,
      isRenewAck: decisions.some(([, type]) => type === renew),
      topics: [{ topicId: this.home.site.topicId, partitions }],
    }
  }

  async #send<A extends Api>(
    api: A,
    request: RequestInputOf<A>,
    timeoutMs: number,
  ): Promise<ResponseOf<A> | undefined> {
    try {
      return (await this.#session!.peer.request(api, request, { timeoutMs })).response
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return undefined
    }
  }

  async #acknowledge(decisions: readonly Decision[], isLast = false): Promise<void> {
    const sentMs = this.home.time.nowMs
    const request = { ...this.#request(decisions), ...(isLast && { shareSessionEpoch: -1 }) }
    if (isLast) this.#giveUpAll()
    const answer = await this.#send(shareAcknowledge, request, 3000)
    const errorCode = answer && (answer.errorCode || answer.responses[0]!.partitions[0]!.errorCode)
    this.#settle(decisions, errorCode, sentMs, isLast)
    if (isLast || (errorCode !== Errors.NONE && errorCode !== Errors.INVALID_RECORD_STATE)) this.#disconnect()
  }

  /** `errorCode` undefined: the result is unknown. */
  #settle(decisions: readonly Decision[], errorCode: number | undefined, sentMs: number, isLast = false): void {
    const { time, counts } = this.home
    const isSure = (each: Delivery): boolean => this.model.isLocked({ ...each, givenUpMs: Number.POSITIVE_INFINITY })
    if (errorCode === Errors.INVALID_RECORD_STATE) {
      counts.refusals++
      expect(!decisions.every(([each]) => isSure(each)), `${this.name} cannot acknowledge its own records`)
    }
    for (const [delivery, type] of decisions) {
      if (errorCode === Errors.INVALID_RECORD_STATE) {
        delivery.finish = "none"
        this.#held = this.#held.filter((each) => each !== delivery)
        if (isLast) delivery.givenUpMs = sentMs
        else this.#forgotten.push(delivery)
      } else if (errorCode !== Errors.NONE) delivery.givenUpMs = Math.min(delivery.givenUpMs, sentMs)
      else if (type === renew && isSure(delivery)) {
        counts.renewals++
        delivery.lockedMs = sentMs
      } else if (delivery.finish === "possible") {
        delivery.finish = isSure(delivery) ? "sure" : "confirmed"
        delivery.confirmedMs = time.nowMs
      }
    }
  }

  async #acknowledgeForeign(): Promise<void> {
    const isOwn = ({ offset }: Delivery) => [...this.#held, ...this.#forgotten].some((each) => each.offset === offset)
    const foreign = this.model.held().find((each) => !isOwn(each))
    if (foreign === undefined) return
    const answer = await this.#send(shareAcknowledge, this.#request([[foreign, accept]]), 3000)
    if (answer?.errorCode !== Errors.NONE) return this.#disconnect()
    const isRefused = answer.responses[0]!.partitions[0]!.errorCode !== Errors.NONE
    const isHeld = foreign.finish === "none" && this.model.isLocked(foreign)
    expect(isRefused || !isHeld, `${this.name} has accepted offset ${foreign.offset} of another member`)
  }

  async #fetch(decisions: readonly Decision[]): Promise<void> {
    const { random, time, phase, site } = this.home
    const sentMs = time.nowMs
    const maxWaitMs = phase() === "working" ? random.pick([0, 300, 300]) : 10_000
    const maxRecords = phase() === "working" ? random.pick([1, 3, 20, 500]) : random.pick([1, 500])
    const limits = { maxWaitMs, maxRecords, minBytes: 1, maxBytes: random.pick([1, 500, 1 << 20, 1 << 20]) }
    const mode = { shareAcquireMode: random.int(2), batchSize: random.pick([1, 10, 500]), forgottenTopicsData: [] }
    const answer = await this.#send(shareFetch, { ...this.#request(decisions), ...limits, ...mode }, maxWaitMs + 3000)
    const result = answer?.errorCode === Errors.NONE ? answer.responses[0]?.partitions[0] : undefined
    if (decisions.length > 0) this.#settle(decisions, result?.acknowledgeErrorCode, sentMs)
    if (answer?.errorCode !== Errors.NONE || (result?.errorCode ?? Errors.NONE) !== Errors.NONE) {
      const errorCode = answer?.errorCode || result?.errorCode
      expect(!time.isCalmSince(this.#session!.sinceMs), `${this.name} got the error ${errorCode} without a fault`)
      this.model.fetchLost()
      this.#disconnect()
      return site.world.sleep(100)
    }
    const count = result === undefined ? 0 : this.#received(result, sentMs)
    expect(mode.shareAcquireMode === 0 || count <= maxRecords, `${this.name} got ${count} of ${maxRecords} records`)
  }

  #received({ records, acquiredRecords }: Fetched, sentMs: number): number {
    const { site, counts } = this.home
    const bytes = records ?? Buffer.alloc(0)
    const batches = [...batchesIn(bytes)].filter(({ start }) => !isControlBatch(bytes, start))
    const byOffset = new Map(
      batches.flatMap(({ start }) => [...recordsOf(bytes, start)]).map((each) => [each.offset, each]),
    )
    const wallMs = site.machines.get(this.#session!.brokerId)!.clock.wallMs()
    let received = 0
    for (const { firstOffset, lastOffset, deliveryCount: count } of acquiredRecords) {
      for (let offset = firstOffset; offset <= lastOffset; offset++, received++) {
        const record = byOffset.get(offset)
        const notBeforeMs = parseNotBefore(record?.headers.find(({ key }) => key === notBeforeHeader)?.value)
        expect(count > 1 || (notBeforeMs ?? 0) <= wallMs, `offset ${offset} is delivered before its time`)
        const delivery: Delivery = {
          offset,
          count,
          value: record?.value?.toString(),
          hasDelay: notBeforeMs !== undefined,
          lockedMs: sentMs,
          givenUpMs: Number.POSITIVE_INFINITY,
          finish: "none",
          confirmedMs: 0,
          wasRejected: false,
        }
        this.model.delivered(delivery)
        // The new lock replaces one that it has lost.
        this.#held = [...this.#held.filter((each) => each.offset !== offset), delivery]
        counts[count > 1 ? "redeliveries" : "deliveries"]++
      }
    }
    if (received > 0) this.model.checkLockLimit(acquiredRecords.at(-1)!.lastOffset)
    return received
  }
}
