/** Defines the errors of the registry client, and those of records that do not fit their schema. */
import { ownValue } from "../core/base/own-value.js"
import { ClientError, ConfigError } from "./errors.js"

/** By `error_code`, or else by the HTTP status. */
const codes: Readonly<Record<string, string>> = {
  401: "REGISTRY_AUTHENTICATION_FAILED",
  403: "REGISTRY_AUTHORIZATION_FAILED",
  40401: "SUBJECT_NOT_FOUND",
  40402: "VERSION_NOT_FOUND",
  40403: "SCHEMA_NOT_FOUND",
  409: "INCOMPATIBLE_SCHEMA",
  42201: "INVALID_SCHEMA",
}

export const isRetriableStatus = (status: number): boolean =>
  status === 408 || status === 429 || (status >= 500 && status !== 501)

function codeOf(status: number | undefined, errorCode: number | undefined): string {
  if (status === undefined || isRetriableStatus(status)) return "REGISTRY_UNAVAILABLE"
  return ownValue(codes, String(errorCode)) ?? ownValue(codes, String(status)) ?? "REGISTRY_ERROR"
}

/** The schema registry cannot be reached, or has refused a request. No record is at fault. */
export class SchemaRegistryError extends ClientError {
  override name = "SchemaRegistryError"
  constructor(
    message: string,
    /** The HTTP status. Undefined: there was no response. */
    readonly status?: number,
    /** `error_code` of the response, such as 40401. */
    readonly errorCode?: number,
    cause?: unknown,
  ) {
    const code = codeOf(status, errorCode)
    super(code, message, code === "REGISTRY_UNAVAILABLE", cause)
  }

  /** The registry has no such subject, version, schema or setting. A wrong address is something else. */
  get isNotFound(): boolean {
    return this.status === 404 && (this.errorCode ?? 0) > 40400 && isRegistryCode(404, this.errorCode)
  }
}

/** A mistake in the options of `schema()` that shows only at the first record. No record is at fault. */
export class SchemaOptionError extends ConfigError {}

/** A value that does not match its schema, or bytes without a known schema. */
export class SchemaMismatchError extends Error {
  override name = "SchemaMismatchError"
  constructor(
    message: string,
    readonly subject: string | undefined,
    /** The place in the value as a JSON pointer, such as `/lines/0/price`. Empty: the whole value. */
    readonly path = "",
    cause?: unknown,
  ) {
    super(message, cause === undefined ? undefined : { cause })
  }
}

/** Such as "schema 7 of subject orders-value". */
export const schemaName = (id: number | string, subject: string | undefined): string =>
  `schema ${id}${subject === undefined ? "" : ` of subject ${subject}`}`

/** Pause before a reader asks a registry again that is away. */
export const registryPauseMs = 1_000

/** A registry's `error_code` is the HTTP status, or the status followed by two digits. */
export const isRegistryCode = (status: number, errorCode: unknown): boolean =>
  status >= 400 && typeof errorCode === "number" && (errorCode === status || Math.floor(errorCode / 100) === status)

/** Something else has responded in place of the registry, such as a proxy with an error page. */
export const isForeignResponse = (error: unknown): boolean =>
  error instanceof SchemaRegistryError && error.status !== undefined && !isRegistryCode(error.status, error.errorCode)

/** The request has not been decided by a registry, and no login was refused. So a repetition can succeed. */
export const isRegistryUnavailable = (error: unknown): boolean =>
  error instanceof SchemaRegistryError && (error.retriable || (isForeignResponse(error) && error.status !== 401))

/** Errors in loading the program's own schema, which are the same for each record. */
export const ownSchemaErrors: WeakSet<SchemaRegistryError> = new WeakSet()

/**
 * The registry has said nothing about the record: it does not respond, something else responds in its place, or it
 * refuses the program. A reader waits then. Only the registry's own "not found" is a fault of the record.
 */
export const isRegistryAway = (error: unknown): boolean =>
  error instanceof SchemaRegistryError && (!error.isNotFound || ownSchemaErrors.has(error))
