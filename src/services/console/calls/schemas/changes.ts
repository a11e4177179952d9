/** Answers the calls that register and delete schemas, and set the compatibility. */
import * as v from "valibot"
import { withoutResult } from "../../../../client/admin/diagnosis/inquirer.js"
import { SchemaRegistryError } from "../../../../client/schema-errors.js"
import { compatibilityLevels } from "../../../../core/schema/compatibility.js"
import type { Handlers } from "../../handler.js"
import type { SchemaCalls } from "../../shared/schemas.js"
import { previewed } from "../previewed.js"
import { newSchema, schemaNumber, subject } from "./inputs.js"

export const changeHandlers: Handlers<
  Pick<SchemaCalls, `schemas.${"register" | "setCompatibility" | "delete" | "delete.preview"}`>
> = {
  "schemas.register": {
    kind: "change",
    input: newSchema,
    async run({ registry }, input) {
      const schema = { schemaType: input.type, schema: input.text, references: input.references }
      const versions = await registry.versions(input.subject).catch(withoutResult)
      const id = await registry.register(input.subject, schema)
      // The schema is registered, even if the user may not read the subject.
      const found = await registry.lookUp(input.subject, schema).catch(withoutResult)
      return { id, version: found?.version ?? null, isNew: found === undefined || !versions?.includes(found.version) }
    },
  },
  "schemas.setCompatibility": {
    kind: "change",
    input: v.strictObject({ subject: v.nullable(subject), level: v.nullable(v.picklist(compatibilityLevels)) }),
    async run({ registry }, input) {
      const scope = input.subject ?? undefined
      if (input.level !== null) await registry.setConfig({ compatibilityLevel: input.level }, scope)
      else
        await registry.deleteConfig(scope).catch((error: unknown) => {
          if (!(error instanceof SchemaRegistryError && error.isNotFound)) throw error
        })
      return null
    },
  },
  ...previewed("schemas.delete", {
    input: v.strictObject({ subject, version: v.nullable(schemaNumber) }),
    async preview({ registry }, input) {
      const versions =
        input.version === null ? (await registry.versions(input.subject)).sort((a, b) => a - b) : [input.version]
      // After a permanent deletion, another schema can get the same version.
      return { state: { versions, id: (await registry.version(input.subject, versions.at(-1))).id } }
    },
    async apply({ registry }, input) {
      if (input.version === null) await registry.deleteSubject(input.subject)
      else await registry.deleteVersion(input.subject, input.version)
      return null
    },
  }),
}
