/** Generates for each message a function that checks a value and writes it. */
import type { Writer } from "protobufjs/minimal.js"
import { isFloat, isUnicode } from "../typed/inputs.js"
import { type Deferred, deferred, literal, Source } from "./generated.js"
import { checkDepth, expected, isObject, refuse, within } from "./mismatch.js"
import { integerRangeOf, type Scalar } from "./proto-file.js"
import { type EnumType, isMessage, type MessageType } from "./scopes.js"
import { cached, is64Bits, type Slot, type SlotsOf, type SlotType, tagOf, wireTypeOf, wireTypes } from "./slots.js"

/** Errors: Mismatch. */
export type Encoder = Deferred<(writer: Writer, value: unknown, depth: number) => void>

const signed = ["typeof x === 'number' && (x | 0) === x", "an integer of 32 bits"] as const
const unsigned = ["typeof x === 'number' && x >>> 0 === x", "an unsigned integer of 32 bits"] as const
/** For each scalar without 64 bits: a condition for the value `x`, and what it means. */
const conditions: Partial<Record<Scalar, readonly [string, string]>> = {
  double: ["typeof x === 'number'", "a number"],
  float: ["isFloat(x)", "a number in the range of a float"],
  bool: ["typeof x === 'boolean'", "true or false"],
  string: ["isUnicode(x)", "a string of valid Unicode"],
  bytes: ["ArrayBuffer.isView(x) && x[Symbol.toStringTag] === 'Uint8Array'", "a Buffer"],
  ...{ int32: signed, sint32: signed, sfixed32: signed, uint32: unsigned, fixed32: unsigned },
}
const notZero: Partial<Record<Scalar, string>> = {
  ...{ double: "!Object.is(x, 0)", float: "!Object.is(x, 0)", bool: "x", string: "x !== ''", bytes: "x.length > 0" },
}

const helpers = {
  checkDepth,
  expected,
  isFloat,
  isObject,
  isUnicode,
  refuse,
  within,

  /** The form in which the writer takes an integer of 64 bits. A larger number may already be rounded. */
  long(value: unknown, type: Scalar, range: readonly [bigint, bigint]): number | { low: number; high: number } {
    if (Number.isSafeInteger(value) && ((value as number) >= 0 || range[0] < 0n)) return value as number
    if (typeof value !== "bigint" || value < range[0] || value > range[1])
      return expected(`an integer in the range of ${type}, beyond 2^53 as a bigint`, value)
    return value === 0n ? 0 : { low: Number(BigInt.asIntN(32, value)), high: Number(BigInt.asIntN(32, value >> 32n)) }
  },

  /** A number stands for a value that this version of the schema may not know. */
  enumNumber(value: unknown, numbers: ReadonlyMap<unknown, number>, name: string): number {
    if (typeof value === "number" && (value | 0) === value) return value
    return numbers.get(value) ?? expected(`a value of the enum ${name}`, value)
  },

  integerKey(key: string): number | bigint {
    if (!/^(?:0|-?[1-9]\d{0,19})$/.test(key)) expected("an integer as the key", key)
    return Number.isSafeInteger(Number(key)) ? Number(key) : BigInt(key)
  },
}

export function encodersOf(slotsOf: SlotsOf): (type: MessageType) => Encoder {
  const numbersOf = cached((type: EnumType) => new Map(type.enum.values.map(({ name, number }) => [name, number])))
  const encoderOf = cached((type: MessageType): Encoder => deferred(() => generate(type)))

  function generate(message: MessageType): Encoder["run"] {
    const source = new Source()
    const slots = slotsOf(message)
    const oneofs = new Map(
      [...new Set(slots.flatMap((slot) => slot.oneof ?? []))].map((name, n) => [name, `oneof${n}`]),
    )

    /** Checks `x` and gives it the form that the writer takes. */
    function check(type: SlotType): string {
      if (typeof type !== "string")
        return isMessage(type)
          ? ""
          : `x = enumNumber(x, ${source.constant(numbersOf(type))}, ${literal(type.enum.name)});`
      if (is64Bits(type)) return `x = long(x, ${literal(type)}, ${source.constant(integerRangeOf(type))});`
      const [condition, meaning] = conditions[type]!
      return `if (!(${condition})) expected(${literal(meaning)}, x);`
    }
    const content = (type: MessageType): string => `${source.constant(encoderOf(type))}.run(writer, x, depth + 1);`
    function write(type: SlotType): string {
      if (typeof type === "string") return `writer.${type}(x);`
      return isMessage(type) ? `writer.fork(); ${content(type)} writer.ldelim();` : "writer.int32(x);"
    }
    const tag = (number: number, wireType: number): string => `writer.uint32(${tagOf(number, wireType)});`
    const tagged = (number: number, type: SlotType): string => tag(number, wireTypeOf(type)) + write(type)

    function present({ number, type, shape, keyType, isPacked, isGroup }: Slot): string {
      const one = isGroup
        ? tag(number, wireTypes.groupStart) + content(type as MessageType) + tag(number, wireTypes.groupEnd)
        : tagged(number, type)
      const delimited = (text: string): string =>
        `${tag(number, wireTypes.length)} writer.fork(); ${text} writer.ldelim();`
      if (shape === "list") {
        const items = `for (key = 0; key < all.length; key++) {
          x = all[key]; ${check(type)} ${isPacked ? write(type) : one} }`
        return `if (!Array.isArray(all = x)) expected("an array", x);
          if (all.length > 0) { ${isPacked ? delimited(items) : items} key = undefined; }`
      }
      if (shape === "map") {
        const flag = "key === 'true' || (key !== 'false' && key)"
        const key = keyType === "string" ? "key" : keyType === "bool" ? flag : "integerKey(key)"
        const entry = `x = ${key}; ${check(keyType!)} ${tagged(1, keyType!)}
          x = all[key]; ${check(type)} ${tagged(2, type)}`
        return `if (!isObject(all = x)) expected("an object", x);
          for (key of Object.keys(all)) { ${delimited(entry)} } key = undefined;`
      }
      if (shape !== "implicit") return check(type) + one
      return `${check(type)} if (${(typeof type === "string" && notZero[type]) || "x !== 0"}) { ${one} }`
    }

    function field(slot: Slot): string {
      const name = literal(slot.name)
      const oneof = slot.oneof === undefined ? undefined : oneofs.get(slot.oneof)
      const second = `refuse(${literal(`the oneof ${slot.oneof} already has the member `)} + ${oneof})`
      const own = "Object.hasOwn(value, name) ? value[name] : undefined"
      return `name = ${name};
        x = ${slot.name in Object.prototype ? own : `value[${name}]`};
        if (x !== undefined ${slot.shape === "optional" ? "&& x !== null" : ""}) {
          ${oneof === undefined ? "" : `if (${oneof} !== undefined) ${second}; ${oneof} = name;`}
          ${present(slot)}
        } ${slot.shape === "required" ? 'else refuse("the field is required");' : ""}`
    }

    return source.compile(
      helpers,
      `function (writer, value, depth) {
        if (!isObject(value)) expected("an object", value);
        checkDepth(depth);
        for (const name in value)
          if (!${source.constant(new Set(slots.map((slot) => slot.name)))}.has(name) && value[name] !== undefined)
            refuse(${literal(`the message ${message.scope.fullName} has no such field`)}, name);
        let ${["name", "key", "all", "x", ...oneofs.values()].join(", ")};
        try { ${slots.map(field).join("\n")} } catch (error) { throw within(error, name, key); }
      }`,
    )
  }

  return encoderOf
}
