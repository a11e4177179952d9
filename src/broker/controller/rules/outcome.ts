/** The result of a decision for one item of a request: a value, or an error. */
import type { ErrorCode } from "../../../core/protocol/errors.js"

export interface Failure {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export type Outcome<T> = { readonly ok: T } | { readonly failure: Failure }

export const failure = (errorCode: ErrorCode, errorMessage: string | null = null): { failure: Failure } => ({
  failure: { errorCode, errorMessage },
})
