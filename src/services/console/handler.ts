/** Defines how a call of the console is declared, and what its handler can use. */
import type * as v from "valibot"
import type { Admin } from "../../client/admin/admin.js"
import type { ClientCore } from "../../client/core.js"
import type { Lookup } from "../../client/cluster/lookup.js"
import type { Producer } from "../../client/producer/producer.js"
import type { RegistryClient } from "../../client/schema/registry-client.js"
import type { Env } from "../../core/env/env.js"
import type { Histories } from "./load/histories.js"
import type { KeptScans } from "./records/kept-scans.js"
import type { Call } from "./shared/calls.js"
import type { UserSql } from "./shared/sql.js"
import type { CallerAudit } from "../../core/security/audit.js"

/** Clients with the login of one user, so the brokers decide all rights. The object lives as long as its clients. */
export interface UserClients {
  readonly env: Env
  readonly hasSecurity: boolean
  /** Undefined without security. */
  readonly audit: CallerAudit | undefined
  readonly lookup: Lookup
  readonly admin: Admin
  readonly client: ClientCore
  readonly producer: Producer
  readonly sql: UserSql
  /** It is replaced from time to time, which empties its cache. */
  readonly registry: RegistryClient
  /** The registry is that of this server, so the ACLs of subjects apply to the user. */
  readonly isRegistryOwn: boolean
}

/** What all users of a console share. */
export interface Shared {
  readonly histories: Histories
  readonly scans: KeptScans
}

export interface Handler<Input, Output> {
  /** A read-only console refuses `change`. */
  readonly kind: "read" | "change"
  readonly input: v.GenericSchema<unknown, Input>
  /** Errors: Problem, ClientError. */
  run(clients: UserClients, input: Input, shared: Shared): Promise<Output>
}

export type Handlers<Calls> = {
  readonly [Name in keyof Calls]: Calls[Name] extends Call<infer Input, infer Output> ? Handler<Input, Output> : never
}
