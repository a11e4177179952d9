/** Decodes keys or values with the schemas of the registry for one call, and avoids requests that would fail again. */
import type { ConsumerRecord } from "../../../client/record.js"
import { ClientError } from "../../../client/errors.js"
import { SchemaMismatchError, SchemaRegistryError } from "../../../client/schema-errors.js"
import type { SchemaReader } from "../../../client/schema/reader.js"
import { Serde } from "../../../client/schema/serde.js"
import { lastHeader, schemaHeaderNames, unframe } from "../../../client/schema/wire-format.js"
import { SchemaValueError } from "../../../core/schema/format.js"
import type { UserClients } from "../handler.js"
import { decodedBytesMax, decodedLengthMax, tooLargeReason } from "./bounds.js"

export type Part = "key" | "value"

/** Why there is no result for a record. It is no Error, because a search can have millions of them. */
export class Failure {
  constructor(readonly reason: string) {}
}

export class TooLarge extends Failure {}

export const tooLarge = new TooLarge(tooLargeReason)
const tooLong = new TooLarge(`as JSON it has more than ${decodedLengthMax} characters, the limit for decoding`)
const bounded = (json: string): string | Failure => (json.length > decodedLengthMax ? tooLong : json)

/** Binary data, such as a number of 8 bytes, can look like another id in each record. */
const unusableSchemasMax = 20
/** A registry that does not respond is not asked again for this time. */
const outageMs = 10_000

interface UserSchemas {
  readonly serde: Serde
  /** Schemas that have been loaded. The content of the registry limits their number. */
  readonly loaded: Set<number | string>
  outage?: { readonly failure: Failure; readonly untilMs: number }
}

const known = new WeakMap<object, UserSchemas>()

export function schemasOf({ registry }: UserClients): UserSchemas {
  if (!known.has(registry)) known.set(registry, { serde: new Serde(registry), loaded: new Set() })
  return known.get(registry)!
}

/** The id or guid that the record names. */
export function schemaIn(record: ConsumerRecord, part: Part): number | string | undefined {
  const schema = unframe(record[part]!, lastHeader(record.headers, schemaHeaderNames[part]))?.schema
  return typeof schema === "number" && schema <= 0 ? undefined : schema
}

/** Empty also if the registry cannot be asked. */
export async function subjectsOf({ registry }: UserClients): Promise<readonly string[]> {
  try {
    return await registry.subjects()
  } catch (error) {
    if (error instanceof ClientError) return []
    throw error
  }
}

export class SchemaDecoder {
  readonly #user: UserSchemas
  readonly #reader: SchemaReader
  readonly #unusable = new Map<number | string, Failure>()
  #outage: Failure | undefined

  constructor(
    private readonly clients: UserClients,
    private readonly part: Part,
  ) {
    this.#user = schemasOf(clients)
    this.#reader = this.#user.serde.reader({ logicalTypes: true, part })
    const { outage } = this.#user
    if (outage !== undefined && clients.env.clock.monotonicMs() < outage.untilMs) this.#outage = outage.failure
  }

  /** Returns JSON text. It is a promise only if the registry is asked. */
  decode(record: ConsumerRecord, schema: number | string): string | Failure | Promise<string | Failure> {
    if (record[this.part]!.length > decodedBytesMax) return tooLarge
    const refusal = this.#unusable.get(schema) ?? (this.#user.loaded.has(schema) ? undefined : this.#whyNotAsk())
    if (refusal !== undefined) return refusal
    try {
      const json = this.#reader.decodeJson(record[this.part]!, record.headers)
      if (typeof json === "string") return bounded(json)
      const loaded = (text: string) => {
        this.#user.loaded.add(schema)
        return bounded(text)
      }
      return json.then(loaded, (error) => this.#failure(error, schema))
    } catch (error) {
      return this.#failure(error, schema)
    }
  }

  #whyNotAsk(): Failure | undefined {
    if (this.#unusable.size < unusableSchemasMax) return this.#outage
    return new Failure(`its schema was not requested, because ${unusableSchemasMax} other ids are unknown`)
  }

  #failure(error: unknown, schema: number | string): Failure {
    if (!(error instanceof SchemaMismatchError || error instanceof ClientError)) throw error
    const failure = new Failure(error.message)
    if (error.cause instanceof SchemaValueError) this.#user.loaded.add(schema)
    else this.#unusable.set(schema, failure)
    if (error instanceof SchemaRegistryError && error.retriable) {
      this.#outage = failure
      this.#user.outage = { failure, untilMs: this.clients.env.clock.monotonicMs() + outageMs }
    }
    return failure
  }
}
