/**
 * The interface that validation libraries share (Standard Schema, version 1: standardschema.dev), and a function that
 * reads its results.
 *
 * Any of these libraries can describe the keys and values of a topic.
 */
export interface StandardSchema<Output = unknown, Input = unknown> {
  readonly "~standard": {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

type SchemaResult<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] }

interface SchemaIssue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/** Number of problems in an error message. Further ones are only counted. */
const shownIssuesMax = 5

/** Returns the output of the schema. Throws an Error that names each invalid field and its problem. */
export function outputOf<Output>(result: SchemaResult<Output>): Output {
  if (result.issues === undefined) return result.value
  const shown = result.issues.slice(0, shownIssuesMax).map(({ message, path }) => {
    const field = (path ?? []).map((step) => String(typeof step === "object" ? step.key : step)).join(".")
    return field === "" ? message : `${field}: ${message}`
  })
  const more = result.issues.length - shown.length
  throw new Error(shown.join("; ") + (more > 0 ? ` (and ${more} more)` : ""))
}
