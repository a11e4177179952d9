/** Tells the author of a query how to continue after a record has stopped it. */
import { SchemaRegistryError } from "../../client/schema/errors.js"
import { type Failure, failureText, StreamsError } from "../../streams/errors.js"

/** A refused result or a missing right is no fault of the record, which must be processed later. */
export const mustBeRepeated = ({ kind, error }: Failure): boolean =>
  kind === "produce" || (error instanceof SchemaRegistryError && error.status === 403)

/** Replaces the advice of the stream application, whose options SQL does not have. */
export function throwWithRemedy(error: unknown): never {
  if (!(error instanceof StreamsError) || error.code !== "RECORD_FAILED" || error.failure === undefined) throw error
  const { code, cause, failure } = error
  const remedy = mustBeRepeated(failure)
    ? "The query can continue when the cause is removed"
    : "To continue without such records, run SET 'ottla.on.error' = 'skip' and repeat the statement in the same command or prompt"
  throw new StreamsError(code, `${failureText(failure)}. ${remedy}`, cause, failure)
}
