/** Defines the content of a schema, and computes its guid as Confluent's registry does. Equal contents have one id. */
import { createHash } from "node:crypto"
import type { SchemaReference, SchemaType } from "../../core/schema/format.js"
import { type Metadata, type RuleSet, rulesOf, sortedEntries } from "./contracts.js"

export interface Content {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly SchemaReference[]
  readonly metadata: Metadata | undefined
  readonly ruleSet: RuleSet | undefined
}

/** Ids and versions have 31 bits. */
export const numberMax = 2 ** 31 - 1

const present = "\u0001"

/** The MD5 of all parts except the type, as a UUID. */
export function guidOf({ schema, references, metadata, ruleSet }: Content): string {
  const hash = createHash("md5").update(schema)
  for (const { name, subject, version } of references) {
    const number = Buffer.allocUnsafe(4)
    number.writeInt32BE(version)
    hash.update(name).update(subject).update(number)
  }
  const parts = [
    metadata && [present, sortedEntries(metadata.tags), sortedEntries(metadata.properties), metadata.sensitive],
    ruleSet && present,
    rulesOf(ruleSet).map((rule) => [
      [rule.name, rule.doc, rule.kind, rule.mode, rule.type, rule.tags, sortedEntries(rule.params)],
      [rule.expr, rule.onSuccess, rule.onFailure, rule.disabled ? present : ""],
    ]),
    ruleSet?.enableAt,
  ]
  const digits = hash.update((parts as unknown[]).flat(6).join("")).digest("hex")
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-")
}
