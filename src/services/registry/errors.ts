/** Lists the errors of the registry, with the codes and messages of Confluent's. Clients compare both. */

export const registryMediaType = "application/vnd.schemaregistry.v1+json"

export class RegistryError extends Error {
  override name = "RegistryError"
  constructor(
    /** The HTTP status, or the status followed by two digits. */
    readonly code: number,
    message: string,
  ) {
    super(message)
  }

  get status(): number {
    return this.code < 1000 ? this.code : Math.floor(this.code / 100)
  }

  body(code = this.code): string {
    return JSON.stringify({ error_code: code, message: this.message })
  }
}

const error = (code: number, message: string): RegistryError => new RegistryError(code, message)
const what = (subject: string, version?: number): string =>
  `Subject '${subject}'${version === undefined ? "" : ` Version ${version}`}`

export const incompatibleCode = 40901
export const invalidSchemaCode = 42201

export const errors = {
  denied: (operation: string, resource: string) => error(40301, `User is denied operation ${operation} on ${resource}`),
  noSubject: (subject: string) => error(40401, `${what(subject)} not found.`),
  noVersion: (version: number) => error(40402, `Version ${version} not found.`),
  noSchema: (id?: number | string) => error(40403, id === undefined ? "Schema not found" : `Schema ${id} not found`),
  softDeleted: (subject: string, version?: number) =>
    error(
      version === undefined ? 40404 : 40406,
      `${what(subject, version)} was soft deleted.Set permanent=true to delete permanently`,
    ),
  notSoftDeleted: (subject: string, version?: number) =>
    error(
      version === undefined ? 40405 : 40407,
      `${what(subject, version)} was not deleted first before being permanently deleted`,
    ),
  noConfig: (subject: string) => error(40408, `${what(subject)} does not have subject-level compatibility configured`),
  noMode: (subject: string) => error(40409, `${what(subject)} does not have subject-level mode configured`),
  incompatible: (subject: string, messages: readonly string[]) =>
    error(
      incompatibleCode,
      `Schema being registered is incompatible with an earlier schema for subject "${subject}", details: [${messages.join(", ")}]`,
    ),
  invalidSchema: (message: string) => error(invalidSchemaCode, message),
  invalidVersion: (version: string) =>
    error(
      42202,
      `The specified version '${version}' is not a valid version id. Allowed values are between [1, 2^31-1] and the string "latest"`,
    ),
  invalidLevel: () =>
    error(
      42203,
      "Invalid compatibility level. Valid values are none, backward, forward, full, backward_transitive, forward_transitive, and full_transitive",
    ),
  invalidMode: (message = "Invalid mode. Valid values are READWRITE, READONLY, READONLY_OVERRIDE, and IMPORT.") =>
    error(42204, message),
  notPermitted: (message: string) => error(42205, message),
  referenced: (subject: string, version: number) =>
    error(
      42206,
      `One or more references exist to the schema {magic=1,keytype=SCHEMA,subject=${subject},version=${version}}.`,
    ),
  invalidSubject: (subject: string) => error(42208, `The specified subject '${subject}' is not a valid.`),
  tooLarge: () => error(42209, "Register operation failed because schema is too large"),
  invalidRules: (message: string) => error(42210, message),
  contextNotEmpty: (context: string) => error(42211, `The specified context '${context}' is not empty.`),
  storeFailed: (reason: string) => error(50001, `Error in the backend Kafka store: ${reason}`),
  timedOut: (reason: string) => error(50002, `Operation timed out: ${reason}`),
  otherLeader: (reason: string) => error(50004, `Leader not known: ${reason}`),
} as const
