/** Answers the calls for schemas. They use only routes of Confluent's API, so they work with other registries. */
import type { Handlers } from "../handler.js"
import type { SchemaCalls } from "../shared/schemas.js"
import { changeHandlers } from "./schemas/changes.js"
import { readHandlers } from "./schemas/reads.js"

export const schemaHandlers: Handlers<SchemaCalls> = { ...readHandlers, ...changeHandlers }
