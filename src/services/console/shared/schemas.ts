/** Defines the calls for schemas. */
import type { CompatibilityLevel, SchemaReference, SchemaType } from "../../../core/schema/terms.js"
import type { Call, Nothing, Preview, Previewed } from "./calls.js"

/** Subjects in one call of `schemas.summaries`. */
export const summariesMax = 200

export interface SchemaContent {
  readonly type: SchemaType
  readonly text: string
  readonly references: readonly SchemaReference[]
}

export interface VersionName {
  readonly subject: string
  readonly version: number
}

/** What applies to a subject, or to the whole registry. */
export interface RegistrySettings {
  readonly compatibility: CompatibilityLevel | null
  readonly mode: string | null
  readonly mayConfigure: boolean
}

export interface SubjectSummary {
  readonly subject: string
  readonly type: SchemaType | null
  readonly version: number | null
  readonly id: number | null
  readonly compatibility: CompatibilityLevel | null
}

export interface Subject extends RegistrySettings {
  /** Empty: the subject does not exist. */
  readonly versions: readonly number[]
  readonly mayRegister: boolean
  readonly mayDelete: boolean
}

export interface ShownVersion extends SchemaContent {
  readonly version: number
  readonly id: number
}

export interface Verdict {
  readonly isCompatible: boolean
  /** The version that the schema does not fit, and the level of the check. */
  readonly version: string | null
  readonly level: string | null
  readonly breaks: readonly { readonly path: string | null; readonly description: string }[]
}

type Named = { readonly subject: string }

/** Texts in results are formatted. */
export type SchemaCalls =
  /** Records with a deleted schema remain readable. `version` null: all versions. `id` is that of the last one. */
  Previewed<
    "schemas.delete",
    Named & { readonly version: number | null },
    Preview<{ readonly versions: readonly number[]; readonly id: number }>
  > & {
    "schemas.list": Call<Nothing, RegistrySettings & { readonly subjects: readonly string[] }>
    "schemas.summaries": Call<{ readonly subjects: readonly string[] }, readonly SubjectSummary[]>
    "schemas.subject": Call<Named, Subject>
    "schemas.version": Call<VersionName, ShownVersion>
    /** `context` is such as `:.test:`, or empty. Null: there is no such schema. */
    "schemas.byId": Call<
      { readonly id: number; readonly context: string },
      (SchemaContent & { readonly versions: readonly VersionName[] }) | null
    >
    /** The versions that refer to a version. `more`: the schemas that are not listed. */
    "schemas.referrers": Call<VersionName, { readonly versions: readonly VersionName[]; readonly more: number }>
    "schemas.check": Call<Named & SchemaContent, Verdict>
    "schemas.register": Call<
      Named & SchemaContent,
      { readonly id: number; readonly version: number | null; readonly isNew: boolean }
    >
    /** `subject` null: the whole registry. `level` null: the inherited level applies. */
    "schemas.setCompatibility": Call<
      { readonly subject: string | null; readonly level: CompatibilityLevel | null },
      null
    >
  }
