/** Generates orders in JSON, which compress like the records of an application, and batches of them. */
import { SeededRandom } from "../../compat/random.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import type { Shape } from "./shape.js"

const words =
  "red blue small large cotton steel lamp chair cable shirt bottle garden kitchen travel winter classic".split(" ")

/** The order with this number. It has exactly `bytes` bytes, unless an order without items is longer. */
export function order(number: number, bytes: number): string {
  const random = new SeededRandom(number)
  const word = (): string => words[random.int(words.length)]!
  const id = Array.from({ length: 4 }, () => random.int(2 ** 32).toString(16)).join("-")
  const items: object[] = []
  const fields = { id, user: random.int(1_000_000), items, note: "" }
  let room = bytes - JSON.stringify(fields).length
  for (;;) {
    const [sku, name] = [`S${random.int(100_000)}`, `${word()} ${word()}`]
    const item = { sku, name, quantity: random.int(9), price: random.int(20_000) / 100, currency: "EUR" }
    const length = JSON.stringify(item).length + Math.min(items.length, 1)
    if (length > room) break
    items.push(item)
    room -= length
  }
  while (fields.note.length < room) fields.note = `${fields.note}${word()} `.slice(0, room)
  return JSON.stringify(fields)
}

export function orderBatches({ codec, recordBytes }: Shape, recordsPerBatch: number, count: number = 200): Buffer[] {
  return Array.from({ length: count }, (_, batch) => {
    const records = Array.from({ length: recordsPerBatch }, (_, index) => {
      const number = batch * recordsPerBatch + index
      return { key: Buffer.from(`user_${number}`), value: Buffer.from(order(number, recordBytes)) }
    })
    return buildBatch({ records, compression: codec, timestamp: Date.now() })
  })
}
