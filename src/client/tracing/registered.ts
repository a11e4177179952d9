/**
 * Finds the providers that the program has registered with `@opentelemetry/api`, without loading that package.
 *
 * All copies of version 1 of the API share their providers and context keys through global symbols. So no bundler has
 * to resolve the package, and an SDK may start after the client.
 */
import type {
  Context,
  ContextManager,
  MeterProvider,
  Span,
  TextMapPropagator,
  TracerProvider,
} from "@opentelemetry/api"
import { Buffer } from "node:buffer"
import type { Header } from "../record.js"

interface Registered {
  readonly trace?: TracerProvider
  readonly metrics?: MeterProvider
  readonly context?: ContextManager
  readonly propagation?: TextMapPropagator
}

const apiKey = Symbol.for("opentelemetry.js.api.1")
const spanKey = Symbol.for("OpenTelemetry Context Key SPAN")

export const registered = (): Registered | undefined => (globalThis as { [apiKey]?: Registered })[apiKey]

const contextWith = (values: ReadonlyMap<symbol, unknown>): Context => ({
  getValue: (key) => values.get(key),
  setValue: (key, value) => contextWith(new Map(values).set(key, value)),
  deleteValue: (key) => contextWith(new Map(values).set(key, undefined)),
})

export const rootContext: Context = contextWith(new Map())
export const activeContext = (): Context => registered()?.context?.active() ?? rootContext
export const spanOf = (context: Context): Span | undefined => context.getValue(spanKey) as Span | undefined
export const withSpan = (context: Context, span: Span | undefined): Context =>
  span === undefined ? context : context.setValue(spanKey, span)

export function inContext<T>(context: Context, work: () => T): T {
  const manager = registered()?.context
  return manager === undefined ? work() : manager.with(context, work)
}

function textOf(headers: readonly Header[], name: string): string | undefined {
  const value = headers.findLast(({ key }) => key === name)?.value ?? undefined
  return typeof value === "object" ? Buffer.from(value).toString() : value
}

const getter = { get: textOf, keys: (headers: readonly Header[]): string[] => headers.map(({ key }) => key) }
const setter = { set: (headers: Header[], key: string, value: string): void => void headers.push({ key, value }) }

export const contextOf = (headers: readonly Header[]): Context =>
  registered()?.propagation?.extract(rootContext, headers, getter) ?? rootContext

export function headersOf(context: Context): Header[] {
  const headers: Header[] = []
  registered()?.propagation?.inject(context, headers, setter)
  return headers
}
