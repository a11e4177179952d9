/** Defines the settings of the console, and what it needs from the server in which it runs. */
import type { RegistryTransport } from "../../client/schema/transport.js"
import type { Sender } from "../../core/http/gate.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import type { UserClients } from "./handler.js"
import type { HistoryState } from "./load/history.js"
import type { Password } from "./password.js"
import type { LoginMethod } from "./shared/session.js"

export interface ConsoleSettings {
  /** The addresses in the commands that pages show. Default: those that the console uses. */
  readonly bootstrap?: readonly string[]
  readonly isReadOnly: boolean
  /** There is no other API on the port. */
  readonly isAlone?: boolean | undefined
  /** Default: the registry of the same server. */
  readonly registry?: RegistryTransport | undefined
  /** The values of the charts are recorded before a page asks for them. */
  readonly recordsFromStart?: boolean | undefined
  /** What another thread has recorded before. */
  readonly history?: HistoryState | undefined
}

export interface AdmittedUser {
  readonly clients: UserClients
  /** Undefined: the sender has no credentials, or they have no name. */
  readonly name: string | undefined
  /** Call it once, at the end of the request. */
  release(): void
}

export interface ConsoleOptions extends ConsoleSettings {
  readonly version: string
  readonly bootstrap: readonly string[]
  /** The server's own way to the brokers. Undefined: it has no login of its own. */
  readonly own: { readonly bootstrap: readonly string[]; readonly security: ConnectionSecurity | undefined } | undefined
  /** The credentials that the brokers accept. */
  readonly methods: readonly LoginMethod[]
  /** A login with it has the rights of a request without credentials. */
  readonly password: Password | undefined
  /** The console has already decided that a sender without credentials may come from its address. See `Gate`. */
  admit(sender: Sender): Promise<AdmittedUser>
}
