/** Loads the schemas of a `schema()` codec in advance, so that a store can encode and decode without waiting. */
import { InvalidSchemaError, SchemaValueError, type ValueCodec } from "../../core/schema/format.js"
import { changedUnit } from "../../core/schema/typed/units.js"
import type { LoadedCodec, LoadRequest } from "../typed/codec-origins.js"
import { ConfigError } from "../errors.js"
import { covers } from "./covers.js"
import {
  isForeignResponse,
  isRegistryUnavailable,
  SchemaMismatchError,
  SchemaRegistryError,
  schemaName,
} from "../schema-errors.js"
import type { SchemaOptions } from "./options.js"
import type { SchemaReader } from "./reader.js"
import { cachedSchemasMax, contextOf, type RegistryClient } from "./registry-client.js"
import { Serde } from "./serde.js"
import { idInPrefix, prefixBytes, writePrefix } from "./wire-format.js"
import type { SchemaWriter } from "./writer.js"

export interface CodecParts {
  readonly serde: Serde
  /** The schema of the program, if records are converted to it. */
  readonly own: ValueCodec | undefined
  subjectIn(topic: string): string | undefined
  readerOf(subject: string | undefined): SchemaReader
  writerIn(topic: string, changed: Partial<SchemaOptions>): Promise<SchemaWriter>
}

/** The newest versions of each subject are loaded in advance. Others are loaded when their first value is read. */
const versionsMax = 32
/** Ids begin at 1. So the response for this one is never cached. */
const unusedId = 0

function asRefused(error: unknown): undefined {
  if ((error instanceof SchemaRegistryError && !error.retriable) || error instanceof InvalidSchemaError)
    return undefined
  throw error
}

/**
 * Undefined: the request is refused. A proxy can forbid some routes for good, but its error page counts as a refusal
 * only while the registry itself responds to the route that all readers need.
 */
async function unlessRefused<T>(registry: RegistryClient, ask: () => Promise<T>): Promise<T | undefined> {
  try {
    return await ask()
  } catch (error) {
    if (!isForeignResponse(error) || (error as SchemaRegistryError).retriable) return asRefused(error)
  }
  await registry.byId(unusedId).catch((error: unknown) => {
    if (isForeignResponse(error) || isRegistryUnavailable(error)) throw error
  })
  // The registry may have returned since the first attempt.
  return ask().catch(asRefused)
}

function unlessMismatch<T>(convert: () => T): T | undefined {
  try {
    return convert()
  } catch (error) {
    if (error instanceof SchemaMismatchError || error instanceof SchemaValueError) return undefined
    throw error
  }
}

/** Has one reader for each schema, because a reader keeps its last schema whatever the caches drop. */
class Readers {
  readonly #byId = new Map<number, SchemaReader | Error>()

  constructor(private readonly create: () => SchemaReader) {}

  async load(id: number): Promise<void> {
    if (this.#byId.has(id)) return
    const reader = this.create()
    const prefix = Buffer.alloc(prefixBytes)
    writePrefix(prefix, id)
    try {
      await reader.decode(prefix)
    } catch (error) {
      if (!(error instanceof SchemaMismatchError)) throw error
      // The prefix alone is no valid value, but the reader has its schema now.
      if (!(error.cause instanceof SchemaValueError)) return this.#keep(id, error)
    }
    this.#keep(id, reader)
  }

  #keep(id: number, result: SchemaReader | Error): void {
    this.#byId.set(id, result)
    if (this.#byId.size > cachedSchemasMax) this.#byId.delete(this.#byId.keys().next().value!)
  }

  decode(bytes: Buffer): unknown {
    const id = idInPrefix(bytes)
    if (id === undefined) throw new SchemaMismatchError("it has no id of a schema", undefined)
    const reader = this.#byId.get(id)
    if (reader instanceof Error) throw reader
    if (reader !== undefined) return reader.decode(bytes)
    this.load(id).catch((error: Error) => {
      if (!isRegistryUnavailable(error)) this.#keep(id, error)
    })
    throw new SchemaRegistryError(`${schemaName(id, undefined)} is not loaded yet`)
  }
}

/** Prefers the id that the source topic has: it needs no right to register, and keys keep their partitions. */
async function findWriter(parts: CodecParts, request: LoadRequest, ownSubject: string) {
  const { id, topic, sources, writing } = request
  const { registry } = parts.serde
  if (writing === "none") return undefined
  if (id !== undefined) return parts.writerIn(topic, { id })
  for (const source of sources) {
    const writer = await unlessRefused(registry, () => parts.writerIn(source, { autoRegister: false }))
    if (writer !== undefined) return writer
  }
  if (writing === "needed") return parts.writerIn(topic, {})
  return unlessRefused(registry, () => parts.writerIn(topic, { subject: ownSubject }))
}

/** The newest first. */
async function idsOf({ registry }: Serde, subject: string): Promise<number[]> {
  const versions = (await unlessRefused(registry, () => registry.versions(subject))) ?? []
  const newest = versions.slice(-versionsMax).reverse()
  const found = await Promise.all(
    newest.map((version) => unlessRefused(registry, () => registry.version(subject, version))),
  )
  return found.flatMap((each) => each?.id ?? [])
}

/** Entries without the id of their schema do not show the scale of a decimal or the unit of a time. */
function refuseOtherUnits(topic: string, versions: readonly SchemaWriter[], own: ValueCodec): void {
  const changes = versions.toSorted((a, b) => a.id - b.id).map(({ type }) => changedUnit(type, own.typeOf()))
  // Versions after the last one with the program's units are newer than the program.
  const ownAt = changes.lastIndexOf(undefined)
  const path = changes.slice(0, ownAt < 0 ? undefined : ownAt).find((each) => each !== undefined)
  if (path === undefined) return
  throw new ConfigError(
    `the entries of ${topic} are stored without their schema, and an earlier version has another scale or unit at ${path}. ` +
      "Run ottla streams reset. If all entries have the present unit, give the store the option value: defaultCodec",
  )
}

/** Errors: SchemaRegistryError; ConfigError. */
export async function loadCodec(parts: CodecParts, request: LoadRequest): Promise<LoadedCodec> {
  const { serde, own } = parts
  const { part, topic, sources, samples } = request
  const subjects = [...sources, topic].flatMap((each) => parts.subjectIn(each) ?? [])
  const [subject] = subjects
  const ownSubject = `${contextOf(subject ?? "")}${topic}-${part}`
  const writer = await findWriter(parts, request, ownSubject)
  const versions = await Promise.all([...new Set([...subjects, ownSubject])].map((each) => idsOf(serde, each)))
  const ids = [...new Set([writer?.id, ...versions.flat(), ...samples.map(idInPrefix)])].filter(
    (id) => id !== undefined,
  )
  const readers = new Readers(() => parts.readerOf(subject))
  await Promise.all(ids.map((id) => readers.load(id)))

  const plain = new Serde(serde.registry)
  const plainReaders = new Readers(() => plain.reader({ part, subject }))
  const earlier: SchemaWriter[] = []
  for (const id of own === undefined ? [] : ids) {
    const found = await unlessRefused(serde.registry, () => plain.writer({ id, subject }))
    if (found === undefined) continue
    await plainReaders.load(id)
    earlier.push(found)
  }
  if (own !== undefined && request.writing === "none" && samples.length > 0) refuseOtherUnits(topic, earlier, own)
  const evolved = (value: unknown): unknown => {
    if (own === undefined) return value
    const filled = unlessMismatch(() => own.decode(own.encode(value, 0), 0))
    if (covers(filled, value)) return filled
    for (const each of earlier) {
      const bytes = unlessMismatch(() => each.encode(value))
      if (bytes !== undefined && covers(plainReaders.decode(bytes), value)) return readers.decode(bytes)
    }
    return value
  }
  return { writer, decode: (bytes) => readers.decode(bytes), evolved }
}
