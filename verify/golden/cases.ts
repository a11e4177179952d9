/**
 * Declares the cases with the answers of Java's Kafka Streams, and evaluates their expressions. README.md has the
 * format.
 */

export type Expression = null | number | string | boolean | { readonly [form: string]: unknown }

export interface StepDescription {
  readonly op: string
  readonly id?: string
  readonly from?: string
  readonly with?: string
  readonly topic?: string
  readonly topics?: readonly string[]
  readonly topicFrom?: Expression
  readonly type?: "long" | "string"
  readonly name?: string
  readonly store?: string
  readonly versioned?: number
  readonly retention?: number
  readonly logged?: boolean
  readonly timestamp?: Expression
  readonly if?: Expression
  readonly key?: Expression
  readonly value?: Expression
  readonly records?: readonly (readonly [Expression, Expression])[]
  readonly split?: string
  readonly branches?: readonly { readonly id: string; readonly if?: Expression }[]
  readonly window?: { readonly before: number; readonly after: number; readonly grace?: number }
  readonly grace?: number
  readonly on?: Expression
  readonly foreignKey?: Expression
  readonly until?: "close" | number
  readonly maxRecords?: number
  readonly full?: "emit" | "stop"
  readonly kind?: "tumbling" | "hopping" | "sliding" | "session" | "unlimited"
  readonly size?: number
  readonly advance?: number
  readonly emit?: string
  readonly init?: Expression
  readonly add?: Expression
  readonly subtract?: Expression
  readonly merge?: Expression
  readonly groups?: readonly { readonly from: string; readonly add: Expression }[]
  readonly processor?: string
  readonly every?: number
  readonly clock?: "stream" | "wall"
  readonly within?: number
}

export interface Shown {
  readonly topic?: string
  readonly key?: unknown
  readonly start?: number
  readonly end?: number
  readonly value?: unknown
  readonly timestamp?: number | null
  readonly headers?: Readonly<Record<string, string | null>>
  readonly error?: string
}

export interface InternalTopicContent {
  readonly settings: Readonly<Record<string, string>>
  readonly records: readonly Shown[]
}

export interface GoldenCase {
  readonly name: string
  readonly about?: string
  readonly quirk?: string
  readonly config?: {
    readonly cache?: number
    readonly optimize?: boolean
    readonly onUnreadable?: string
    readonly onError?: string
    readonly deadLetters?: string
  }
  readonly topology: readonly StepDescription[]
  readonly inputs: readonly (Shown & { readonly advance?: number; readonly valueHex?: string })[]
  readonly outputs?: readonly (readonly Shown[])[]
  readonly refused?: string
  readonly queries?: readonly { store: string; call: string; with?: readonly unknown[]; answer: unknown }[]
  readonly stores?: Readonly<Record<string, readonly Shown[]>>
  readonly internal?: Readonly<Record<string, InternalTopicContent>>
}

export type Names = Readonly<Record<string, unknown>>

/** A key with a window is three names. */
export const withKey = (key: unknown, names: Names): Names =>
  typeof key === "object" && key !== null ? { ...names, ...key } : { ...names, key }

function numberOf(expression: unknown, names: Names): number {
  const value = evaluate(expression as Expression, names)
  if (!/^[+-]?\d+$/.test(String(value))) throw new Error(`For input string: "${String(value)}"`)
  return Number(value)
}

export function evaluate(expression: Expression | undefined, names: Names): unknown {
  if (typeof expression === "string")
    return expression.replace(/\{(\w+)}/g, (_, name: string) => String(names[name] ?? null))
  if (typeof expression !== "object" || expression === null) return expression ?? null
  const inner = (part: unknown): unknown => evaluate(part as Expression, names)
  const numbers = (parts: unknown) => (parts as unknown[]).map((part) => numberOf(part, names)) as [number, number]
  if ("get" in expression) return names[expression.get as string] ?? null
  if ("part" in expression) {
    const whole = names[(expression.of as string | undefined) ?? "value"] ?? ""
    return String(whole).split(":")[expression.part as number] || null
  }
  if ("add" in expression) return numbers(expression.add).reduce((one, other) => one + other)
  if ("subtract" in expression) return numbers(expression.subtract).reduce((one, other) => one - other)
  if ("when" in expression) return inner(inner(expression.when) ? expression.then : expression.else)
  if ("fail" in expression) throw new Error(expression.fail as string)
  if ("equal" in expression) return new Set((expression.equal as unknown[]).map(inner)).size === 1
  if ("greater" in expression) return numbers(expression.greater)[0] > numbers(expression.greater)[1]
  if ("isNull" in expression) return inner(expression.isNull) === null
  if ("not" in expression) return !inner(expression.not)
  throw new Error(`no such expression: ${JSON.stringify(expression)}`)
}
