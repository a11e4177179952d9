import assert from "node:assert/strict"
import { test } from "node:test"
import { source } from "./fixtures/schemas.js"
import type { AvroInput, AvroValue } from "./infer.js"
import { avroValues } from "./values.js"

type IsSame<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
type Holds<T extends true[]> = T

const order = {
  type: "record",
  name: "shop.eu.Order",
  fields: [
    { name: "id", type: { type: "long", logicalType: "timestamp-millis" } },
    { name: "state", type: { type: "enum", name: "State", symbols: ["NEW", "PAID"] }, default: "NEW" },
    { name: "before", type: { type: "array", items: "shop.eu.State" } },
    { name: "hash", type: { type: "fixed", name: "Hash", namespace: "x", size: 1 } },
    { name: "hashes", type: { type: "map", values: ["null", "x.Hash"] }, default: {} },
    { name: "note", type: ["null", "State", "string"], default: null },
    { name: "next", type: ["null", "Order"], default: null },
  ],
} as const
type Order = AvroValue<typeof order>
type State = "NEW" | "PAID"

const tree = {
  type: "record",
  name: "Tree",
  fields: [
    { name: "leaf", type: { type: "record", name: "Leaf", fields: [] } },
    { name: "children", type: { type: "array", items: ["Tree", "Leaf"] } },
  ],
} as const
type Tree = AvroValue<typeof tree>

export type Assertions = Holds<
  [
    IsSame<AvroValue<"string">, string>,
    IsSame<AvroValue<readonly ["null", "int", "bytes"]>, null | number | Buffer>,
    IsSame<AvroValue<readonly ["int", "double"]>, { int: number } | { double: number }>,
    IsSame<AvroValue<"from.Elsewhere">, unknown>,
    IsSame<AvroValue<{ type: string }>, unknown>,
    IsSame<keyof Order, "id" | "state" | "before" | "hash" | "hashes" | "note" | "next">,
    IsSame<Order["id"], number | bigint>,
    IsSame<Order["state"], State>,
    IsSame<Order["before"], State[]>,
    IsSame<Order["hash"], Buffer>,
    IsSame<Order["hashes"], { [key: string]: Buffer | null }>,
    IsSame<Order["note"], null | { "shop.eu.State": State } | { string: string }>,
    IsSame<Order["next"], Order | null>,
    IsSame<Extract<Tree["children"][number], { Tree: unknown }>["Tree"], Tree>,
    IsSame<AvroInput<typeof order>["hash"], Uint8Array>,
    IsSame<AvroInput<typeof order>["state"], State | undefined>,
    Order extends AvroInput<typeof order> ? true : false,
  ]
>

test("the codec accepts the inferred input and returns the inferred value", () => {
  const codec = avroValues.codec(source(order))
  const input: AvroInput<typeof order> = { id: 1n, before: ["PAID"], hash: Uint8Array.of(7), note: { string: "n" } }
  const rest = { hashes: {}, note: { string: "n" }, next: null }
  const value: Order = { id: 1, state: "NEW", before: ["PAID"], hash: Buffer.of(7), ...rest }
  assert.deepEqual(codec.decode(codec.encode(input, 0), 0), value)
})

test("the codec refuses what the inferred input refuses", () => {
  const codec = avroValues.codec(source(order))
  const encode = (input: AvroInput<typeof order>) => () => codec.encode(input, 0)
  const valid = { id: 1, before: [], hash: Buffer.of(7) }
  // @ts-expect-error a field without a default is required
  assert.throws(encode({ ...valid, next: { id: 1, before: [] } }), { path: "/next/hash" })
  // @ts-expect-error not a symbol
  assert.throws(encode({ ...valid, state: "LOST" }), { path: "/state" })
  // @ts-expect-error the union is ambiguous
  assert.throws(encode({ ...valid, note: "n" }), { path: "/note" })
})
