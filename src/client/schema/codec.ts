/** Implements `schema()`, the codec of a typed topic whose schemas are in a registry. */
import type { Env } from "../../core/env/env.js"
import { InvalidSchemaError, type SchemaSource, type ValueCodec } from "../../core/schema/format.js"
import { type LoadedCodec, type LoadRequest, registryCodecs } from "../typed/codec-origins.js"
import type { Codec, CodecContext, TopicCodec } from "../typed/codecs.js"
import { ownSchemaErrors, SchemaOptionError, SchemaRegistryError } from "../schema-errors.js"
import { languageOf } from "./languages.js"
import { type CodecParts, loadCodec } from "./loaded-codec.js"
import { checkedLiteral, type Literal, needsRecordName, type SchemaOptions, subjectOf } from "./options.js"
import type { SchemaReader } from "./reader.js"
import { sourceOf } from "./references.js"
import { RegistryClient } from "./registry-client.js"
import { Serde } from "./serde.js"
import { type RegistryOptions, webTransport } from "./transport.js"
import type { RecordHeaders } from "./wire-format.js"
import { SchemaWriter } from "./writer.js"
import type { Renewable } from "../options/renewable.js"
import { snapshotOf } from "../producer/snapshot.js"

/** Runs `load` until it has succeeded once. Concurrent calls share a run. */
class Once<T> {
  value: T | undefined
  #loading: Promise<T> | undefined

  constructor(private readonly load: () => Promise<T>) {}

  get(): Promise<T> {
    this.#loading ??= this.load().then(
      (value) => (this.value = value),
      (error) => {
        this.#loading = undefined
        throw error
      },
    )
    return this.#loading
  }
}

/** The schema of the program. */
interface OwnSchema {
  readonly source: SchemaSource
  readonly codec: ValueCodec
  readonly recordName: string | undefined
}

async function compile(registry: RegistryClient, literal: Literal, options: SchemaOptions): Promise<OwnSchema> {
  const { references, subject, messageName, logicalTypes, readCheck } = options
  const { format, values } = await languageOf(literal.schemaType)
  try {
    const source = await sourceOf(registry, { ...literal, references }, subject)
    const fullName = needsRecordName(options) ? format.parse(source, false).fullName : undefined
    const codec = values.codec(source, { messageName, logicalTypes, readCheck })
    return { source, codec, recordName: recordNameOf(fullName, messageName) }
  } catch (error) {
    if (error instanceof SchemaRegistryError) ownSchemaErrors.add(error)
    if (!(error instanceof InvalidSchemaError)) throw error
    throw new SchemaOptionError(`${literal.schemaType.toLowerCase()}: ${error.message}`)
  }
}

/** `firstName` is the full name of the first message. `messageName` may lack the package. */
function recordNameOf(firstName: string | undefined, messageName: string | undefined): string | undefined {
  if (firstName === undefined || messageName === undefined) return firstName
  const prefix = firstName.slice(0, firstName.lastIndexOf(".") + 1)
  const name = messageName.replace(/^\./, "")
  return name.startsWith(prefix) ? name : prefix + name
}

/** What a codec shares between its topics. */
interface Shared {
  readonly options: SchemaOptions
  readonly literal: Literal | undefined
  readonly own: Once<OwnSchema> | undefined
  readonly serde: Serde
}

class SchemaCodec implements TopicCodec<unknown> {
  readonly #writer = new Once(() => this.findWriter())
  readonly #reader = new Once(() => this.#findReader())

  constructor(
    private readonly shared: Shared,
    private readonly context: CodecContext | undefined,
  ) {}

  encode(value: unknown): Buffer | Promise<Buffer> {
    const writer = this.#writer.value
    const part = this.context?.part ?? "value"
    if (writer !== undefined) return writer.encode(value, part)
    const given = snapshotOf(value)
    return this.#writer.get().then((found) => found.encode(given, part))
  }

  decode(bytes: Buffer, headers?: RecordHeaders): unknown {
    const reader = this.#reader.value
    if (reader !== undefined) return reader.decode(bytes, headers)
    return this.#reader.get().then((found) => found.decode(bytes, headers))
  }

  async findWriter(): Promise<SchemaWriter> {
    const { options, literal, serde } = this.shared
    const { id, version, messageName, logicalTypes, normalize, autoRegister = true } = options
    const own = await this.shared.own?.get()
    if (id !== undefined) return serde.writer({ id, subject: this.subjectIfKnown(own), messageName, logicalTypes })
    const subject = subjectOf(options, this.context, own?.recordName)
    if (own === undefined || version !== undefined) return serde.writer({ subject, version, messageName, logicalTypes })
    const schema = { ...literal!, references: own.source.references }
    const found = autoRegister
      ? await serde.registry.register(subject, schema, { normalize })
      : (await serde.registry.lookUp(subject, schema, { normalize })).id
    return new SchemaWriter(own.codec, found, subject)
  }

  async #findReader(): Promise<SchemaReader> {
    return this.readerOf(this.subjectIfKnown(await this.shared.own?.get()))
  }

  readerOf(subject: string | undefined): SchemaReader {
    const { logicalTypes, readCheck = "structure" } = this.shared.options
    return this.shared.serde.reader({ part: this.context?.part, subject, logicalTypes, readCheck })
  }

  /** An id is enough to find a schema. */
  subjectIfKnown(own: OwnSchema | undefined): string | undefined {
    try {
      return subjectOf(this.shared.options, this.context, own?.recordName)
    } catch {
      return undefined
    }
  }
}

async function load(shared: Shared, request: LoadRequest): Promise<LoadedCodec> {
  const own = await shared.own?.get()
  const inTopic = (topic: string, changed?: Partial<SchemaOptions>): SchemaCodec =>
    new SchemaCodec({ ...shared, options: { ...shared.options, ...changed } }, { topic, part: request.part })
  const parts: CodecParts = {
    serde: shared.serde,
    own: shared.literal?.schemaType === "JSON" ? undefined : own?.codec,
    subjectIn: (topic) => inTopic(topic).subjectIfKnown(own),
    readerOf: (subject) => inTopic(request.topic).readerOf(subject),
    writerIn: (topic, changed) => inTopic(topic, changed).findWriter(),
  }
  return loadCodec(parts, request)
}

export const registryOptionsOf = (
  given: RegistryOptions["url"] | Renewable<RegistryOptions>,
): Renewable<RegistryOptions> =>
  typeof given === "object" && given !== null && !Array.isArray(given)
    ? (given as Renewable<RegistryOptions>)
    : { url: given as RegistryOptions["url"] }

/** Nothing is loaded or requested before the first record. Errors: ConfigError. */
export function schemaCodec(
  env: Pick<Env, "web" | "timers" | "random">,
  given: Renewable<SchemaOptions>,
): Codec<unknown> {
  // Only the transport reads the credentials.
  const options = given as SchemaOptions
  const literal = checkedLiteral(options)
  const registry =
    given.registry instanceof RegistryClient
      ? given.registry
      : new RegistryClient(webTransport(env, registryOptionsOf(given.registry)))
  const own = literal && new Once(() => compile(registry, literal, options))
  const expected = literal && { type: literal.schemaType, source: async () => (await own!.get()).source }
  const shared = { options, literal, own, serde: new Serde(registry, expected) }
  const alone = new SchemaCodec(shared, undefined)
  const codec: Codec<unknown> = {
    encode: (value) => alone.encode(value),
    decode: (bytes) => alone.decode(bytes),
    inTopic: (context) => new SchemaCodec(shared, context),
  }
  const registers = literal !== undefined && options.version === undefined && options.autoRegister !== false
  const needsSubject = !registers && options.id === undefined && options.subject === undefined
  registryCodecs.set(codec, { schema: literal?.schema, needsSubject, load: (request) => load(shared, request) })
  return codec
}
