/** Generates for each message a function that reads its bytes into a plain object. */
import type { Reader } from "protobufjs/minimal.js"
import { type Deferred, deferred, literal, Source } from "./generated.js"
import { checkDepth, refuse, within } from "./mismatch.js"
import type { Scalar } from "./proto-file.js"
import { type EnumType, isMessage, type MessageType } from "./scopes.js"
import { cached, is64Bits, type Slot, type SlotsOf, type SlotType, tagOf, wireTypeOf, wireTypes } from "./slots.js"

export type MessageValue = Record<string, unknown>

/**
 * Reads up to the reader's `len`, or up to `endTag` in a group. A message that occurs twice is merged into `earlier`.
 * Errors: Mismatch.
 */
export type Decoder = Deferred<(reader: Reader, depth: number, earlier?: MessageValue, endTag?: number) => MessageValue>

const zeros: Partial<Record<Scalar, string>> = { bool: "false", string: '""', bytes: "Buffer.alloc(0)" }

/** Also for the key `__proto__`. */
export function setEntry(map: MessageValue, key: string, value: unknown): void {
  if (key !== "__proto__") map[key] = value
  else Object.defineProperty(map, key, { value, enumerable: true, writable: true, configurable: true })
}

/** Limits the reader to the bytes of a field, and returns the limit before. */
function enter(reader: Reader): number {
  const outer = reader.len
  const end = reader.size() + reader.pos
  if (end > outer) refuse("the field is longer than its message")
  reader.len = end
  return outer
}

const helpers = {
  checkDepth,
  enter,
  refuse,
  setEntry,
  within,

  integer({ low, high, unsigned }: { low: number; high: number; unsigned: boolean }): number | bigint {
    const upper = unsigned ? high >>> 0 : high
    const value = upper * 2 ** 32 + (low >>> 0)
    return Number.isSafeInteger(value) ? value : (BigInt(upper) << 32n) + BigInt(low >>> 0)
  },

  /** The fast conversion replaces invalid bytes, so only a text with the replacement character is read again. */
  string(reader: Reader): string {
    const start = reader.pos
    const text = reader.string()
    if (!text.includes("\ufffd")) return text
    reader.pos = start
    reader.stringVerify()
    return text
  },

  nested(reader: Reader, decoder: Decoder, depth: number, earlier: MessageValue | undefined): MessageValue {
    const outer = enter(reader)
    const value = decoder.run(reader, depth + 1, earlier)
    reader.len = outer
    return value
  },

  skip(reader: Reader, tag: number, names: ReadonlyMap<number, string> | undefined): void {
    const name = names?.get(tag >>> 3)
    if (name !== undefined) refuse(`the field cannot have the wire type ${tag & 7}`, name)
    reader.skipType(tag & 7, 0, tag >>> 3)
  },

  /** The member of a oneof that a value has. */
  memberOf: (value: MessageValue, members: ReadonlySet<string>): string | undefined =>
    Object.keys(value).find((name) => members.has(name)),
}

/** `isOtherVersion`: a number may have belonged to a field with another wire type, which is then skipped. */
export function decodersOf(slotsOf: SlotsOf, isOtherVersion: boolean): (type: MessageType) => Decoder {
  // Of several names for a number, the first one counts.
  const namesOf = cached(
    (type: EnumType) => new Map(type.enum.values.map(({ name, number }) => [number, name] as const).reverse()),
  )
  const decoderOf = cached((type: MessageType): Decoder => deferred(() => generate(type)))

  function generate(message: MessageType): Decoder["run"] {
    const source = new Source()
    const slots = slotsOf(message)
    const oneofs = new Map<string, { readonly variable: string; readonly members: Set<string> }>()
    for (const { oneof, name } of slots) {
      if (oneof === undefined) continue
      if (!oneofs.has(oneof)) oneofs.set(oneof, { variable: `oneof${oneofs.size}`, members: new Set() })
      oneofs.get(oneof)!.members.add(name)
    }

    function zero(type: SlotType): string {
      if (typeof type === "string") return zeros[type] ?? "0"
      // Only the entry of a map needs an empty message, and then the reader is at its end.
      if (isMessage(type)) return `${source.constant(decoderOf(type))}.run(reader, depth + 1)`
      const name = namesOf(type).get(0)
      return name === undefined ? "0" : literal(name)
    }

    function read(type: SlotType, earlier = "undefined"): string {
      if (type === "string") return "string(reader)"
      if (type === "bytes") return "Buffer.from(reader.bytes())"
      if (typeof type === "string") return is64Bits(type) ? `integer(reader.${type}())` : `reader.${type}()`
      if (isMessage(type)) return `nested(reader, ${source.constant(decoderOf(type))}, depth, ${earlier})`
      return `(${source.constant(namesOf(type))}.get(x = reader.int32()) ?? x)`
    }

    function cases(slot: Slot): string {
      const { number, type, keyType, isGroup } = slot
      const name = literal(slot.name)
      const member = `value[${name}]`
      const on = (wireType: number, text: string): string =>
        `case ${tagOf(number, wireType)}: name = ${name}; ${text} break;`
      const delimited = (text: string): string =>
        on(wireTypes.length, `outer = enter(reader); ${text} reader.len = outer;`)
      const wireType = isGroup ? wireTypes.groupStart : wireTypeOf(type)
      const endTag = tagOf(number, wireTypes.groupEnd)
      const item = (earlier: string): string =>
        isGroup
          ? `${source.constant(decoderOf(type as MessageType))}.run(reader, depth + 1, ${earlier}, ${endTag})`
          : read(type, earlier)
      if (slot.shape === "map")
        return delimited(`key = ${zero(keyType!)}; entry = undefined;
          while (reader.pos < reader.len) {
            const tag = reader.tag();
            if (tag === ${tagOf(1, wireTypeOf(keyType!))}) key = ${read(keyType!)};
            else if (tag === ${tagOf(2, wireType)}) entry = ${read(type, "entry")};
            else skip(reader, tag);
          }
          setEntry(${member}, String(key), entry ?? ${zero(type)}); key = undefined;`)
      if (slot.shape === "list") {
        const one = on(wireType, `key = ${member}.length; ${member}.push(${item("undefined")}); key = undefined;`)
        if (wireTypeOf(type) === wireTypes.length) return one
        return one + delimited(`while (reader.pos < reader.len) ${member}.push(${read(type)});`)
      }
      const chosen = slot.oneof === undefined ? undefined : oneofs.get(slot.oneof)!.variable
      const choose =
        chosen && `if (${chosen} !== undefined && ${chosen} !== name) delete value[${chosen}]; ${chosen} = name;`
      const earlier = slot.name in Object.prototype ? `Object.hasOwn(value, name) ? ${member} : undefined` : member
      return on(wireType, `${choose ?? ""} ${member} = ${item(earlier)};`)
    }

    const initial = slots.flatMap(({ name, shape, type }) => {
      const value = shape === "list" ? "[]" : shape === "map" ? "{}" : shape === "implicit" ? zero(type) : undefined
      return value === undefined ? [] : `${literal(name)}: ${value}`
    })
    const chosen = [...oneofs.values()].map(
      ({ variable, members }) => `let ${variable} = earlier && memberOf(earlier, ${source.constant(members)});`,
    )
    const required = slots
      .filter((slot) => slot.shape === "required")
      .map(
        ({ name }) => `if (!Object.hasOwn(value, ${literal(name)})) refuse("the field is required", ${literal(name)});`,
      )

    const names = isOtherVersion ? undefined : new Map(slots.map(({ number, name }) => [number, name]))
    return source.compile(
      helpers,
      `function (reader, depth, earlier, endTag) {
        checkDepth(depth);
        const value = earlier ?? { ${initial.join(", ")} };
        let name, key, entry, outer, x; ${chosen.join(" ")}
        try {
          while (reader.pos < reader.len) {
            const tag = reader.tag();
            if (tag === endTag) { endTag = undefined; break; }
            switch (tag) {
              ${slots.map(cases).join("\n")}
              default: skip(reader, tag, ${source.constant(names)});
            }
            name = undefined;
          }
        } catch (error) { throw within(error, name, key); }
        if (endTag !== undefined) refuse("the group has no end");
        ${required.join("\n")}
        return value;
      }`,
    )
  }

  return decoderOf
}
