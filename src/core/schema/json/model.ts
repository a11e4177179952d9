/**
 * Defines the form in which schemas are compared. As in Confluent's registry, a node has one kind: a list of types is
 * an `anyOf`, and keywords of several kinds in one schema are an `allOf`.
 */

/** Keywords that limit a size or a number, by kind, with the stem of the names of their differences. */
export const limitKeywords = {
  string: { maxLength: "MAX_LENGTH", minLength: "MIN_LENGTH" },
  number: {
    maximum: "MAXIMUM",
    minimum: "MINIMUM",
    exclusiveMaximum: "EXCLUSIVE_MAXIMUM",
    exclusiveMinimum: "EXCLUSIVE_MINIMUM",
  },
  object: { maxProperties: "MAX_PROPERTIES", minProperties: "MIN_PROPERTIES" },
  array: { maxItems: "MAX_ITEMS", minItems: "MIN_ITEMS", maxContains: "MAX_CONTAINS", minContains: "MIN_CONTAINS" },
} as const

export type TypeKind = keyof typeof limitKeywords
export type LimitStem = { [K in TypeKind]: (typeof limitKeywords)[K][keyof (typeof limitKeywords)[K]] }[TypeKind]
/** By keyword. */
export type Limits = Readonly<Record<string, number | undefined>>

export const criteria = ["allOf", "anyOf", "oneOf"] as const
export type Criterion = (typeof criteria)[number]

interface Annotated {
  hasDefault?: boolean
  /** It has `"connect.type": "bytes"`. */
  isBytes?: boolean
}

export interface PlainNode extends Annotated {
  readonly kind: "any" | "never" | "null" | "boolean" | "conditional"
}

export interface StringNode extends Annotated {
  readonly kind: "string"
  readonly limits: Limits
  readonly pattern: string | undefined
}

export interface NumberNode extends Annotated {
  readonly kind: "number"
  readonly limits: Limits
  readonly isInteger: boolean
  readonly multipleOf: string | undefined
}

export interface ValuesNode extends Annotated {
  readonly kind: "enum" | "const"
  /** Equal values have equal texts. */
  readonly values: ReadonlySet<string>
}

export interface Container extends Annotated {
  readonly limits: Limits
  /** For the properties or items that are not listed. True if the keyword is absent. */
  readonly additional: SchemaNode | boolean
  readonly unevaluated: SchemaNode | undefined
}

export interface ObjectNode extends Container {
  readonly kind: "object"
  readonly properties: ReadonlyMap<string, SchemaNode>
  readonly patternProperties: ReadonlyMap<string, SchemaNode>
  readonly required: ReadonlySet<string>
  readonly dependentRequired: ReadonlyMap<string, ReadonlySet<string>>
  readonly dependentSchemas: ReadonlyMap<string, SchemaNode>
}

export interface ArrayNode extends Container {
  readonly kind: "array"
  /** For all items of an array that is no tuple. */
  readonly items: SchemaNode | undefined
  readonly tuple: readonly SchemaNode[]
  readonly isUnique: boolean
}

export interface CombinedNode extends Annotated {
  readonly kind: "combined"
  readonly criterion: Criterion
  /** Without duplicates. */
  readonly members: readonly SchemaNode[]
}

export interface NotNode extends Annotated {
  readonly kind: "not"
  readonly forbidden: SchemaNode
}

export interface ReferenceNode extends Annotated {
  readonly kind: "reference"
  /** After loading, it is not a reference. */
  target: SchemaNode
}

export type SchemaNode =
  PlainNode | StringNode | NumberNode | ValuesNode | ObjectNode | ArrayNode | CombinedNode | NotNode | ReferenceNode
