/** Generates orders in JSON for benchmarks. They compress like the records of an application. */
import type { Random } from "../../core/env/env.js"

const words =
  "red blue small large cotton steel lamp chair cable shirt bottle garden kitchen travel winter classic".split(" ")

/** It has exactly `bytes` bytes, unless an order without items is longer. */
export function sampleOrder(random: Pick<Random, "int">, bytes: number): string {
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
