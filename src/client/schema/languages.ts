/** Loads the code of a schema language on first use, because it is large and most programs need none. */
import { type SchemaFormat, type SchemaType, schemaTypes, type ValueFormat } from "../../core/schema/format.js"
import { SchemaOptionError } from "../schema-errors.js"
import { LoadingCache } from "./loading-cache.js"

export interface Language {
  readonly format: SchemaFormat
  readonly values: ValueFormat
}

const loaders: Readonly<Record<SchemaType, () => Promise<Language>>> = {
  AVRO: async () => ({
    format: (await import("../../core/schema/avro/format.js")).avroFormat,
    values: (await import("../../core/schema/avro/values.js")).avroValues,
  }),
  JSON: async () => ({
    format: (await import("../../core/schema/json/format.js")).jsonFormat,
    values: (await import("../../core/schema/json/values.js")).jsonValues,
  }),
  PROTOBUF: async () => ({
    format: (await import("../../core/schema/protobuf/format.js")).protobufFormat,
    values: (await import("../../core/schema/protobuf/values.js")).protobufValues,
  }),
}

const loaded = new LoadingCache<SchemaType, Language>(schemaTypes.length)

export const languageOf = (type: SchemaType): Language | Promise<Language> =>
  loaded.get(type, () =>
    loaders[type]().catch((error: Error) => {
      throw new SchemaOptionError(`the code for ${type} schemas cannot be loaded: ${error.message}`)
    }),
  )

/** Call it before a simulation that uses schemas: the simulator does not wait for an import. */
export async function loadLanguages(): Promise<void> {
  await Promise.all(schemaTypes.map(languageOf))
}
