/** Answers the calls for schemas. */
import type { Handlers } from "../handler.js"
import type { SchemaCalls } from "../shared/schemas.js"

export const schemaHandlers: Handlers<SchemaCalls> = {}
