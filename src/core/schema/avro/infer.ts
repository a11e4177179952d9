/** Derives the types of the values of `values.ts` from an Avro schema that is written `as const`. */
import type { Decimal, DecimalInput } from "../typed/decimal.js"
import type { CalendarDate, TimeOfDay, Timestamp } from "../typed/times.js"
import type { categories } from "./unions.js"

/** What `decode` returns. A name that the schema does not define is `unknown`. */
export type AvroValue<S, LogicalTypes extends boolean = false> = Root<S, false, LogicalTypes>

/** What `encode` accepts: fields with defaults are optional, bytes are any Uint8Array, arrays may be readonly. */
export type AvroInput<S, LogicalTypes extends boolean = false> = Root<S, true, LogicalTypes>

type Root<S, IsInput, LogicalTypes> = 0 extends 1 & S
  ? unknown
  : Value<
      Resolved<S, "", Definitions<S, "">>,
      Definitions<S, ""> | (LogicalTypes extends true ? WithLogicalTypes : never),
      IsInput
    >

/** It is passed down among the definitions. */
type WithLogicalTypes = "logical types"

type Unit = "millis" | "micros" | "nanos"
type Duration = { months: number; days: number; milliseconds: number }

/** The schema, the value that is read, and what else can be written. */
type Logical =
  | [{ type: "bytes" | "fixed"; logicalType: "decimal"; precision: number }, Decimal, DecimalInput]
  | [{ type: "bytes"; logicalType: "big-decimal" }, Decimal, DecimalInput]
  | [{ type: "fixed"; logicalType: "uuid"; size: 16 }, string, never]
  | [{ type: "int"; logicalType: "date" }, CalendarDate, string | number]
  | [{ type: "int"; logicalType: "time-millis" }, TimeOfDay, string | number]
  | [{ type: "long"; logicalType: "time-micros" }, TimeOfDay, string | number | bigint]
  | [{ type: "long"; logicalType: `timestamp-${Unit}` }, Timestamp, Date | string | number | bigint]
  | [{ type: "long"; logicalType: `local-timestamp-${Unit}` }, Timestamp, string | number | bigint]
  | [{ type: "fixed"; logicalType: "duration"; size: 12 }, Duration, never]

type LogicalValue<S, IsInput, Row = Logical> = Row extends [infer Schema, infer Read, infer Written]
  ? S extends Schema
    ? Read | (IsInput extends true ? Written : never)
    : never
  : never

type Scalar<Base, S, All, IsInput> = WithLogicalTypes extends All
  ? [LogicalValue<S, IsInput>] extends [never]
    ? Base
    : LogicalValue<S, IsInput>
  : Base

type NamedKind = "record" | "error" | "enum" | "fixed"

/** A type that is not only a name. `space` is the namespace of the types within it, `name` that of its union branch. */
interface Definition<Name = string, Kind = string, S = unknown, Space = string> {
  name: Name
  kind: Kind
  schema: S
  space: Space
}

type SpaceOfName<Name extends string> = Name extends `${infer First}.${infer Rest}`
  ? Rest extends `${string}.${string}`
    ? `${First}.${SpaceOfName<Rest>}`
    : First
  : ""

type SpaceOf<S, Outer> = S extends { name: infer Name extends `${string}.${string}` }
  ? SpaceOfName<Name>
  : S extends { namespace: infer Space extends string }
    ? Space
    : Outer

type FullName<Name extends string, Space> = Name extends `${string}.${string}`
  ? Name
  : Space extends ""
    ? Name
    : `${Space & string}.${Name}`

type NamedDefinition<S, Outer> = S extends { type: infer Kind; name: infer Name extends string }
  ? Definition<FullName<Name, SpaceOf<S, Outer>>, Kind extends "error" ? "record" : Kind, S, SpaceOf<S, Outer>>
  : never

/** The union of all named types within `S`. */
type Definitions<S, Space> = S extends readonly (infer Branch)[]
  ? Definitions<Branch, Space>
  : S extends { type: "record" | "error"; fields: readonly { type: infer Part }[] }
    ? NamedDefinition<S, Space> | (unknown extends Part ? never : Definitions<Part, SpaceOf<S, Space>>)
    : S extends { type: NamedKind }
      ? NamedDefinition<S, Space>
      : S extends { items: infer Part } | { values: infer Part }
        ? Definitions<Part, Space>
        : never

type Found<Name, All, Otherwise> = [Extract<All, { name: Name }>] extends [never]
  ? Otherwise
  : Extract<All, { name: Name }>

type Resolved<S, Space, All> = S extends keyof Scalars<false>
  ? S extends NamedKind
    ? Found<FullName<S, Space>, All, Definition<S, "unknown">>
    : Definition<S, S>
  : S extends string
    ? Found<FullName<S, Space>, All, Found<S, All, Definition<S, "unknown">>>
    : S extends readonly unknown[]
      ? Definition<"union", "union", S, Space>
      : S extends { type: NamedKind }
        ? NamedDefinition<S, Space>
        : S extends { type: infer Kind extends "array" | "map" | "bytes" | "int" | "long" }
          ? Definition<Kind, Kind, S, Space>
          : S extends { type: infer Name extends string }
            ? Resolved<Name, Space, All>
            : Definition<string, "unknown">

interface Scalars<IsInput> {
  null: null
  boolean: boolean
  int: number
  long: number | bigint
  float: number
  double: number
  string: string
  bytes: IsInput extends true ? Uint8Array : Buffer
  fixed: IsInput extends true ? Uint8Array : Buffer
}

type Inner<S, Space, All, IsInput> = Value<Resolved<S, Space, All>, All, IsInput>

type Value<D, All, IsInput> =
  D extends Definition<unknown, infer Kind, infer S, infer Space>
    ? Kind extends keyof Scalars<IsInput>
      ? Scalar<Scalars<IsInput>[Kind], S, All, IsInput>
      : [Kind, S] extends ["record", { fields: readonly (infer F)[] }]
        ? Fields<F, Space, All, IsInput>
        : [Kind, S] extends ["enum", { symbols: readonly (infer Symbols)[] }]
          ? Symbols
          : [Kind, S] extends ["array", { items: infer Items }]
            ? IsInput extends true
              ? readonly Inner<Items, Space, All, IsInput>[]
              : Inner<Items, Space, All, IsInput>[]
            : [Kind, S] extends ["map", { values: infer Values }]
              ? { [key: string]: Inner<Values, Space, All, IsInput> }
              : S extends readonly (infer Branch)[]
                ? IsAmbiguous<S, Space, All> extends true
                  ? Wrapped<Resolved<Branch, Space, All>, All, IsInput>
                  : Inner<Branch, Space, All, IsInput>
                : unknown
    : never

type NameOf<F> = F extends { name: infer Name extends string } ? Name : never
type TypeOf<F> = F extends { type: infer S } ? S : never
type Defaulted = { default: unknown }

type Fields<F, Space, All, IsInput> = IsInput extends true
  ? Flat<
      { [Each in Exclude<F, Defaulted> as NameOf<Each>]: Inner<TypeOf<Each>, Space, All, true> } & {
        [Each in Extract<F, Defaulted> as NameOf<Each>]?: Inner<TypeOf<Each>, Space, All, true> | undefined
      }
    >
  : { [Each in F as NameOf<Each>]: Inner<TypeOf<Each>, Space, All, false> }

type Flat<T> = { [Key in keyof T]: T[Key] }

type Wrapped<D, All, IsInput> = D extends { kind: "null" } ? null : { [Name in NameOf<D>]: Value<D, All, IsInput> }

/** A name that the schema does not define is taken for a record. */
type Category<D> = D extends { kind: infer Kind extends keyof typeof categories } ? (typeof categories)[Kind] : "object"

type IsAmbiguous<Branches, Space, All, Seen = never> = Branches extends readonly [infer First, ...infer Rest]
  ? Category<Resolved<First, Space, All>> extends Seen
    ? true
    : IsAmbiguous<Rest, Space, All, Seen | Category<Resolved<First, Space, All>>>
  : false
