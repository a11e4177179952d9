/** Tells the author of a query how to continue after a record has stopped it. */
import { SchemaRegistryError } from "../../client/schema-errors.js"
import { thrownText } from "../../client/thrown-text.js"
import { type Failure, failureText, recordText, StreamsError } from "../errors.js"

/** A refused result or a missing right is no fault of the record, which must be processed later. */
export const mustBeRepeated = ({ kind, error }: Failure): boolean =>
  kind === "produce" || (error instanceof SchemaRegistryError && error.status === 403)

export const reasonText = ({ record, error }: Failure): string =>
  `${recordText(record)}: ${error instanceof Error ? error.message : thrownText(error)}`

/** Errors: StreamsError, with the remedy of SQL instead of the options of a stream application. */
export function stopAt(failure: Failure): never {
  const text = mustBeRepeated(failure)
    ? `${failureText(failure)}. The query can continue when the cause is removed`
    : `the query has stopped at ${reasonText(failure)}. To skip such records, put SET 'ottla.on.error' = 'skip'; before the statement`
  throw new StreamsError("RECORD_FAILED", text, failure.error, failure)
}

export function throwWithRemedy(error: unknown): never {
  if (error instanceof StreamsError && error.code === "RECORD_FAILED" && error.failure) stopAt(error.failure)
  throw error
}
