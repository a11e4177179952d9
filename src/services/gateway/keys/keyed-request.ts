/**
 * Carries out a request with a JSON body and an Idempotency-Key.
 *
 * The records are prepared only if some are not stored yet. So a repeated request gets its response also after its
 * topic or its schema has changed.
 */
import type { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { TimeoutError } from "../../../client/errors.js"
import type { ProducerRecord } from "../../../client/producer-record.js"
import type { RecordInput } from "../records/payload.js"
import type { Place } from "../records/produce-results.js"
import type { Services } from "../services.js"
import { expected, inDoubt, type KeyHistory } from "./key-history.js"
import { KeyedSend } from "./keyed-send.js"
import { KeyedTransaction } from "./keyed-transaction.js"
import type { RequestTrace } from "../records/request-trace.js"

type Prepare = () => Promise<ProducerRecord[]>

const digestBytes = 12

export class KeyedRequest {
  readonly #digest: Buffer

  /** Errors: Problem if the key belongs to another body. */
  constructor(
    private readonly services: Services,
    private readonly history: KeyHistory,
    body: Buffer,
    private readonly trace: RequestTrace,
  ) {
    this.#digest = createHash("sha256").update(body).digest().subarray(0, digestBytes)
    history.checkBody(this.#digest)
  }

  /** Errors: those of `prepare`, if nothing is stored. */
  async store(topic: string, inputs: readonly RecordInput[], prepare: Prepare): Promise<(Place | Error)[]> {
    const { history } = this
    const known = inputs.map(({ timestamp }, index) => history.placeOf(index, timestamp))
    if (known.every((place) => place !== undefined)) return known
    const records = await prepare().catch((error: unknown) => {
      throw history.isEmpty ? error : inDoubt(error)
    })
    const results = new Array<Place | Error>(records.length)
    const send = new KeyedSend(this.services.keyedBatches, history, topic, this.#digest, this.trace)
    for (const [index, record] of records.entries())
      send.pending.set(index, { record, settle: (result) => void (results[index] = result) })
    await send.run()
    for (const index of send.pending.keys())
      send.fail(index, new TimeoutError("another request with the Idempotency-Key is in progress"))
    return results
  }

  /** Errors: Problem, ClientError. */
  async storeAtomically(inputs: readonly RecordInput[], prepare: Prepare): Promise<Place[]> {
    const { history, services } = this
    const transaction = new KeyedTransaction(services.lookup.cluster, history, this.#digest)
    await transaction.settle()
    if (history.isEmpty) {
      const result = await services.atomicRecords.store(await prepare(), transaction).catch(expected)
      if (!(result instanceof Error)) return result
      await transaction.settle()
      if (history.isEmpty) throw result
    }
    return inputs.map((_, index) => history.placeOf(index)!)
  }
}
