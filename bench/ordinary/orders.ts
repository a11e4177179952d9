/** Generates numbered orders in JSON, and batches of them. */
import { SeededRandom } from "../../compat/random.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { sampleOrder } from "../../src/programs/cli/sample-order.js"
import type { Shape } from "./shape.js"

/** The same number gives the same order. */
export const order = (number: number, bytes: number): string => sampleOrder(new SeededRandom(number), bytes)

export function orderBatches({ codec, recordBytes }: Shape, recordsPerBatch: number, count: number = 200): Buffer[] {
  return Array.from({ length: count }, (_, batch) => {
    const records = Array.from({ length: recordsPerBatch }, (_, index) => {
      const number = batch * recordsPerBatch + index
      return { key: Buffer.from(`user_${number}`), value: Buffer.from(order(number, recordBytes)) }
    })
    return buildBatch({ records, compression: codec, timestamp: Date.now() })
  })
}
