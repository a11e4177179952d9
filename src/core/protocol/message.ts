/**
 * Creates messages, records and APIs from their declared fields, and encodes and decodes them in any of their versions.
 *
 * The declarations are in `messages/`. The codec of a version is created on first use. The value of a message does not
 * depend on the version: fields that a version lacks have their defaults.
 */
import { invariant } from "../base/assert.js"
import { MalformedError, type Reader } from "../base/reader.js"
import { Writer } from "../base/writer.js"
import type { FileRegion } from "../env/env.js"
import { type Codec, compileCodec, compileStepDecoder, type MessageWriter, type StepDecoder } from "./codec.js"
import { checkFieldName, emptyDefault, type Field, type Fields, type InputOf, type ValueOf } from "./field.js"
import { includesVersion, parseVersions, type VersionRange } from "./versions.js"

export class Message<F extends Fields = Fields> {
  readonly #codecs: (Codec | undefined)[] = []
  readonly #stepDecoders: (StepDecoder | undefined)[] = []

  constructor(
    readonly name: string,
    readonly versions: VersionRange,
    readonly flexibleVersions: VersionRange,
    readonly fields: F,
  ) {
    for (const field of Object.keys(fields)) checkFieldName(field)
  }

  isFlexible(version: number): boolean {
    return includesVersion(this.flexibleVersions, version)
  }

  /**
   * Decodes the rest of the reader. Bytes and records are views of the reader's memory. The message must have
   * `version`.
   * Errors: MalformedError for invalid bytes and for bytes after the message.
   */
  decode(reader: Reader, version: number): ValueOf<F> {
    const value = this.read(reader, version)
    if (reader.remaining !== 0) throw new MalformedError(`${reader.remaining} bytes after ${this.name}`)
    return value
  }

  /** Like `decode`, but bytes after the message are allowed and not read. */
  read(reader: Reader, version: number): ValueOf<F> {
    return (this.#codecs[version] ?? this.#compile(version)).decode(reader) as ValueOf<F>
  }

  /** Like `read`, but each step decodes one array element. The last step returns the value. */
  readInSteps(reader: Reader, version: number): Iterator<void, ValueOf<F>> {
    this.#stepDecoders[version] ??= compileStepDecoder(this.name, this.fields, version, this.isFlexible(version))
    return this.#stepDecoders[version](reader) as Iterator<void, ValueOf<F>>
  }

  /** Errors: EncodeError if `version` cannot contain the value. The writer then contains a part of the message. */
  encode(writer: MessageWriter, value: InputOf<F>, version: number): void {
    ;(this.#codecs[version] ?? this.#compile(version)).encode(writer, value)
  }

  /** Encodes the message as one buffer, for records and files. */
  encodeToBuffer(value: InputOf<F>, version: number): Buffer {
    const writer = new Writer<FileRegion>()
    this.encode(writer, value, version)
    return writer.finishBuffer()
  }

  /**
   * Returns a complete value in which omitted fields have their defaults, at every level. Encoding does not need this,
   * because `encode` also accepts values with omitted fields.
   */
  create(input: Partial<InputOf<F>> = {}): ValueOf<F> {
    return fill(this.fields, input) as ValueOf<F>
  }

  #compile(version: number): Codec {
    invariant(includesVersion(this.versions, version), `${this.name} has no version ${version}`)
    return (this.#codecs[version] = compileCodec(this.name, this.fields, version, this.isFlexible(version)))
  }
}

function fill(fields: Fields, input: object): object {
  const given = input as { readonly [name: string]: unknown }
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, fillField(field, given[name])]))
}

function fillField(field: Field, given: unknown): unknown {
  if (given === undefined) {
    if (field.default !== emptyDefault) return field.default
    if (field.type === "struct") return fill(field.fields!, {})
    return field.type === "array" ? [] : Buffer.alloc(0)
  }
  if (given === null) return null
  if (field.type === "struct") return fill(field.fields!, given)
  if (field.type === "array") return (given as unknown[]).map((element) => fillField(field.element!, element))
  return given
}

/** Declares a message that is neither a request nor a response: a header, a control record or a part of a file. */
export const message = <const F extends Fields>(declaration: {
  readonly name: string
  readonly versions: string
  readonly flexible: string
  readonly fields: F
}): Message<F> =>
  new Message(
    declaration.name,
    parseVersions(declaration.versions),
    parseVersions(declaration.flexible),
    declaration.fields,
  )

/** A message that is stored as a record of a log and identified by its key. */
export class RecordMessage<Name extends string = string, F extends Fields = Fields> extends Message<F> {
  constructor(
    override readonly name: Name,
    readonly key: number,
    versions: VersionRange,
    flexibleVersions: VersionRange,
    fields: F,
  ) {
    super(name, versions, flexibleVersions, fields)
  }
}

export const record = <const Name extends string, const F extends Fields>(declaration: {
  readonly name: Name
  readonly key: number
  readonly versions: string
  readonly flexible: string
  readonly fields: F
}): RecordMessage<Name, F> =>
  new RecordMessage(
    declaration.name,
    declaration.key,
    parseVersions(declaration.versions),
    parseVersions(declaration.flexible),
    declaration.fields,
  )

export type Listener = "broker" | "controller"

export interface Api<Request extends Fields = Fields, Response extends Fields = Fields> {
  readonly name: string
  readonly key: number
  readonly listeners: readonly Listener[]
  /** The accepted versions, inclusive. An unstable latest version is not accepted, although it has a codec. */
  readonly minVersion: number
  readonly maxVersion: number
  /** The versions in ApiVersions, which may be more than the accepted ones. */
  readonly advertisedVersions: VersionRange
  readonly latestVersionUnstable: boolean
  /** Brokers answer this API, but ApiVersions does not list it. */
  readonly isUnlisted: boolean
  readonly request: Message<Request>
  readonly response: Message<Response>
  supports(version: number): boolean
  /** Also valid for versions that are not supported, because their header is read too. */
  isFlexible(version: number): boolean
  requestHeaderVersion(version: number): 1 | 2
  responseHeaderVersion(version: number): 0 | 1
}

const apiVersionsKey = 18

export function api<const Request extends Fields, const Response extends Fields>(declaration: {
  readonly name: string
  readonly key: number
  /** The declared versions. All except an unstable latest one are accepted. */
  readonly versions: string
  /** The versions in ApiVersions if they differ from the accepted ones. */
  readonly advertised?: string
  readonly flexible: string
  readonly listeners?: readonly Listener[]
  readonly latestVersionUnstable?: boolean
  readonly unlisted?: boolean
  readonly request: Request
  readonly response: Response
}): Api<Request, Response> {
  const versions = parseVersions(declaration.versions)
  const flexible = parseVersions(declaration.flexible)
  const unstable = declaration.latestVersionUnstable ?? false
  const maxVersion = unstable ? versions.max - 1 : versions.max
  const isFlexible = (version: number) => includesVersion(flexible, version)
  return {
    name: declaration.name,
    key: declaration.key,
    listeners: declaration.listeners ?? ["broker"],
    minVersion: versions.min,
    maxVersion,
    advertisedVersions:
      declaration.advertised === undefined
        ? { min: versions.min, max: maxVersion }
        : parseVersions(declaration.advertised),
    latestVersionUnstable: unstable,
    isUnlisted: declaration.unlisted ?? false,
    request: new Message(`${declaration.name}Request`, versions, flexible, declaration.request),
    response: new Message(`${declaration.name}Response`, versions, flexible, declaration.response),
    supports: (version) => version >= versions.min && version <= maxVersion,
    isFlexible,
    requestHeaderVersion: (version) => (isFlexible(version) ? 2 : 1),
    // A client that does not know the broker's versions yet must be able to read this response (KIP-511).
    responseHeaderVersion: (version) => (declaration.key !== apiVersionsKey && isFlexible(version) ? 1 : 0),
  }
}

/** The decoded type of a request or response. */
export type RequestOf<A extends Api> = A extends Api<infer F, Fields> ? ValueOf<F> : never
export type ResponseOf<A extends Api> = A extends Api<Fields, infer F> ? ValueOf<F> : never
/** The type for encoding: fields with a declared default may be omitted. */
export type RequestInputOf<A extends Api> = A extends Api<infer F, Fields> ? InputOf<F> : never
export type ResponseInputOf<A extends Api> = A extends Api<Fields, infer F> ? InputOf<F> : never
export type MessageValue<M extends Message> = M extends Message<infer F> ? ValueOf<F> : never
