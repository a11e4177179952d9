/** Decides how the value of an Avro union looks: plain if JavaScript can tell the branches apart, or else wrapped. */
import { unexpected } from "./mismatch.js"
import { type AvroType, branchName, type UnionType } from "./model.js"
import { isObject } from "./objects.js"

/** `infer.ts` applies the same table to types. */
export const categories = {
  null: "null",
  boolean: "boolean",
  int: "number",
  long: "number",
  float: "number",
  double: "number",
  string: "string",
  enum: "string",
  bytes: "bytes",
  fixed: "bytes",
  array: "array",
  map: "object",
  record: "object",
  union: "union",
} as const satisfies Record<AvroType["kind"], string>

export function categoryOf(value: unknown): string {
  if (typeof value === "string") return "string"
  if (typeof value === "number" || typeof value === "bigint") return "number"
  if (typeof value !== "object") return typeof value
  if (value === null) return "null"
  return Array.isArray(value) ? "array" : value instanceof Uint8Array ? "bytes" : "object"
}

export class UnionLayout {
  /** Each value except null is an object whose only key is the name of its branch. */
  readonly isWrapped: boolean
  readonly indexByName: ReadonlyMap<string, number>
  readonly indexByCategory: ReadonlyMap<string, number>

  constructor(private readonly union: UnionType) {
    this.indexByName = new Map(union.branches.map((branch, index) => [branchName(branch), index]))
    this.indexByCategory = new Map(union.branches.map(({ kind }, index) => [categories[kind], index]))
    this.isWrapped = this.indexByCategory.size < union.branches.length
  }

  /** The key around a value of this branch. Undefined: there is none. */
  keyOf(branch: AvroType): string | undefined {
    return this.isWrapped && branch.kind !== "null" ? branchName(branch) : undefined
  }

  /** Throws a Mismatch if the value belongs to no branch. */
  indexOf(value: unknown): number {
    if (this.isWrapped && value !== null) return this.wrappedIndexOf(value)
    const index = this.indexByCategory.get(categoryOf(value))
    if (index === undefined) throw unexpected(this.union, value)
    return index
  }

  /** The branch that a value of a plain union names, as in Avro's JSON. The key of a map or a field names none. */
  namedIndexOf(value: unknown): number | undefined {
    if (!isObject(value) || value instanceof Uint8Array) return undefined
    let name: string | undefined
    for (const key in value) {
      if (name !== undefined || !this.indexByName.has(key)) return undefined
      name = key
    }
    const plain = this.union.branches[this.indexByCategory.get("object") ?? -1]
    if (name === undefined || plain?.kind === "map") return undefined
    return plain?.kind === "record" && plain.fieldsByName.has(name) ? undefined : this.indexByName.get(name)
  }

  private wrappedIndexOf(value: unknown): number {
    const keys = isObject(value) && !(value instanceof Uint8Array) ? Object.keys(value) : []
    const index = keys.length === 1 && keys[0] !== "null" ? this.indexByName.get(keys[0]!) : undefined
    if (index === undefined) throw unexpected(this.union, value, "as an object with the name of the branch as its key")
    return index
  }
}

const layouts = new WeakMap<UnionType, UnionLayout>()

export function layoutOf(union: UnionType): UnionLayout {
  let layout = layouts.get(union)
  if (layout === undefined) layouts.set(union, (layout = new UnionLayout(union)))
  return layout
}
