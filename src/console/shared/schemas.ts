/** Defines the calls for schemas. */
export type SchemaCalls = Record<never, never>
