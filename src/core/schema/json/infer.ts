/** Derives the type of the values of a JSON schema that is written `as const`. It has no code. */
import type { Decimal } from "../typed/decimal.js"

/**
 * An object has only the listed properties unless `additionalProperties` or `patternProperties` asks for more, so the
 * compiler finds misspelled names. A `$ref` that does not point into `$defs` or `definitions`, or to `#`, is unknown.
 */
export type JsonSchemaValue<S, LogicalTypes extends boolean = false> = LogicalTypes extends true
  ? Exact<Value<S, S>>
  : Value<S, S>

type Exact<T> = T extends readonly (infer Item)[]
  ? Item[] extends T
    ? Exact<Item>[]
    : { [Key in keyof T]: Exact<T[Key]> }
  : T extends object
    ? { [Key in keyof T]: Exact<T[Key]> }
    : number extends T
      ? T | bigint | Decimal
      : T

type Value<S, Root> = S extends false
  ? never
  : S extends object
    ? S extends { readonly $ref: infer Reference }
      ? Root extends { readonly $schema: `${string}/draft/20${string}` }
        ? Value<Target<Reference, Root>, Root> & Unreferenced<S, Root>
        : // Drafts before 2019-09 ignore the keywords beside a `$ref`.
          Value<Target<Reference, Root>, Root>
      : Unreferenced<S, Root>
    : unknown

type Unreferenced<S, Root> = Own<S, Root> &
  (S extends { readonly oneOf: readonly (infer Member)[] } ? Value<Member, Root> : unknown) &
  (S extends { readonly anyOf: readonly (infer Member)[] } ? Value<Member, Root> : unknown) &
  (S extends { readonly allOf: infer Members } ? All<Members, Root> : unknown)

type All<Members, Root> = Members extends readonly [infer First, ...infer Rest]
  ? Value<First, Root> & All<Rest, Root>
  : unknown

type Member<T, Key, Absent = true> = Key extends keyof T ? T[Key] : Absent

type Target<Reference, Root> = Reference extends "#"
  ? Root
  : Reference extends `#/${infer Place extends "$defs" | "definitions"}/${infer Name}`
    ? Member<Member<Root, Place>, Name>
    : true

type Mutable<T> = T extends object ? { -readonly [Key in keyof T]: Mutable<T[Key]> } : T

type Own<S, Root> = S extends { readonly const: infer Constant }
  ? Mutable<Constant>
  : S extends { readonly enum: readonly (infer Constant)[] }
    ? Mutable<Constant>
    : Typed<TypeNames<S>, S, Root>

type TypeNames<S> = S extends { readonly type: infer Type }
  ? Type extends readonly (infer Name)[]
    ? Name
    : Type
  : keyof S & ("properties" | "required" | "additionalProperties") extends never
    ? keyof S & ("items" | "prefixItems") extends never
      ? "any"
      : "array"
    : "object"

interface Primitives {
  string: string
  number: number
  integer: number
  boolean: boolean
  null: null
}

type Typed<Name, S, Root> = Name extends "object"
  ? ObjectValue<S, Root>
  : Name extends "array"
    ? ArrayValue<S, Root>
    : Member<Primitives, Name, unknown>

type RequiredNames<S> = S extends { readonly required: readonly (infer Name extends string)[] } ? Name : never

type ObjectValue<S, Root, Properties = Member<S, "properties", unknown>> = [
  keyof Properties | RequiredNames<S>,
] extends [never]
  ? { [key: string]: Value<Member<S, "additionalProperties"> | PatternSchemas<S>, Root> }
  : Merged<
      { [Name in RequiredNames<S>]: Value<Member<Properties, Name>, Root> } & {
        [Name in Exclude<keyof Properties, RequiredNames<S>>]?: Value<Properties[Name], Root>
      } & ([Member<S, "additionalProperties", false> | PatternSchemas<S>] extends [false]
          ? unknown
          : // An index signature must also fit the listed properties.
            { [key: string]: unknown })
    >

type PatternSchemas<S> = S extends { readonly patternProperties: infer Patterns } ? Patterns[keyof Patterns] : never

/** One object type instead of an intersection, for readable messages of the compiler. */
type Merged<T> = { [Key in keyof T]: T[Key] } & {}

type ArrayValue<S, Root> = S extends { readonly prefixItems: infer Listed extends readonly unknown[] }
  ? Tuple<Listed, Member<S, "items">, Member<S, "minItems", 0>, Root>
  : S extends { readonly items: infer Listed extends readonly unknown[] }
    ? Tuple<Listed, Member<S, "additionalItems">, Member<S, "minItems", 0>, Root>
    : Value<Member<S, "items">, Root>[]

/** The first `Count` items are required. */
type Tuple<Listed, Rest, Count, Root, Done extends unknown[] = []> = Done["length"] extends Count
  ? [...Done, ...OptionalItems<Listed, Root>, ...RestItems<Rest, Root>]
  : Listed extends readonly [infer First, ...infer Others]
    ? Tuple<Others, Rest, Count, Root, [...Done, Value<First, Root>]>
    : [...Done, ...RestItems<Rest, Root>]

type OptionalItems<Listed, Root> = Listed extends readonly [infer First, ...infer Others]
  ? [Value<First, Root>?, ...OptionalItems<Others, Root>]
  : []

type RestItems<Rest, Root> = Rest extends false ? [] : Value<Rest, Root>[]
