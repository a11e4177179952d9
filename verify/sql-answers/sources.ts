/** Generates the topics of a scenario: their keys, partitions and declarations. All have the same fields. */
import { crc32 } from "node:zlib"
import { partitionOfKey } from "../../src/core/base/murmur2.js"
import type { SeededRandom } from "../../src/core/sim/random.js"
import type { Traits } from "./traits.js"

export const sourceNames = ["orders", "payments", "customers", "accounts", "products"] as const
export type SourceName = (typeof sourceNames)[number]
export type KeyType = "STRING" | "INT" | "BIGINT"

export interface Source {
  readonly name: SourceName
  readonly isTable: boolean
  /** The field whose value is also the key. With "other", each record has its own key. */
  readonly keyedBy: "customer" | "product" | "other" | "nothing"
  /** Of customers and products. */
  readonly keyType: KeyType
  readonly partitions: number
  /** Fewer than `partitions` if some are added before the query starts. */
  readonly firstPartitions: number
  /** The programs on librdkafka, such as kcat, use CRC-32. */
  readonly hash: "murmur2" | "crc32" | "both"
  /** Otherwise only the key is declared. */
  readonly declaresFields: boolean
  readonly hasTextAmounts: boolean
  readonly hasTextTimes: boolean
}

export type Sources = Readonly<Record<SourceName, Source>>

const partitionsMax = 5

export function generateSources(random: SeededRandom, traits: Traits): Sources {
  const keyType = traits.has("digits") ? random.pick(["INT", "BIGINT"] as const) : "STRING"
  const usualPartitions = random.between(1, partitionsMax)
  const source = (name: SourceName, tableKey?: Source["keyedBy"]): Source => {
    const partitions = traits.has("partitions") ? random.between(1, partitionsMax) : usualPartitions
    const placement = traits.has("placement") ? random.pick(["murmur2", "crc32", "both", "added"] as const) : "murmur2"
    const declaresFields = random.chance(traits.has("texts") ? 0.2 : 0.6)
    return {
      name,
      isTable: tableKey !== undefined,
      keyedBy: tableKey ?? random.pick(["customer", "customer", "other", "nothing"] as const),
      keyType,
      partitions,
      firstPartitions: placement === "added" ? random.between(1, Math.max(1, partitions - 1)) : partitions,
      hash: placement === "added" ? "murmur2" : placement,
      declaresFields,
      hasTextAmounts: declaresFields ? random.chance(0.5) : traits.has("texts"),
      hasTextTimes: random.chance(0.6),
    }
  }
  return {
    orders: source("orders"),
    payments: source("payments"),
    customers: source("customers", "customer"),
    accounts: source("accounts", "customer"),
    products: source("products", "product"),
  }
}

export const spreadsKeys = ({ hash, partitions, firstPartitions }: Source): boolean =>
  hash === "both" || firstPartitions < partitions

/** `count` is the number of partitions that the topic has at this moment. */
export function partitionOf(random: SeededRandom, { hash }: Source, key: string | null, count: number): number {
  if (key === null) return random.int(count)
  const usesCrc = hash === "both" ? random.chance(0.5) : hash === "crc32"
  return usesCrc ? crc32(key) % count : partitionOfKey(key, count)
}

export function declarationOf({ name, isTable, keyedBy, keyType, declaresFields }: Source): string {
  const key = `id ${keyedBy === "other" ? "STRING" : keyType} ${isTable ? "PRIMARY KEY" : "KEY"}`
  const fields = [
    `n INT, customer ${keyType}, product ${keyType}, kind STRING, qty INT`,
    "net DECIMAL(12, 2), tax DECIMAL(12, 2), placed TIMESTAMP",
  ]
  const columns = [...(keyedBy === "nothing" ? [] : [key]), ...(declaresFields ? fields : [])]
  const list = columns.length > 0 ? ` (${columns.join(", ")})` : ""
  return `CREATE ${isTable ? "TABLE" : "STREAM"} ${name}${list} WITH (KAFKA_TOPIC = '${name}')`
}
