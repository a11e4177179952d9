/** Defines the parts of the inputs of calls for schemas. */
import * as v from "valibot"
import { referencesMax } from "../../../../client/schema/references.js"
import { schemaTypes } from "../../../../core/schema/format.js"

const nameLengthMax = 32_767

export const name = v.pipe(v.string(), v.maxLength(nameLengthMax))
export const subject = v.pipe(name, v.nonEmpty())
/** A version or an id. */
export const schemaNumber = v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(2 ** 31 - 1))

/** The size of a request limits the text. For an empty one, a registry would register the latest version again. */
export const newSchema = v.strictObject({
  subject,
  type: v.picklist(schemaTypes),
  text: v.pipe(v.string(), v.regex(/\S/, "the schema is empty")),
  references: v.pipe(v.array(v.strictObject({ name, subject, version: schemaNumber })), v.maxLength(referencesMax)),
})
