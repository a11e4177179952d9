/** Defines the calls for logins. They need no session. */
import type { Call, Nothing } from "./calls.js"

/** `user` and `token` log in to the brokers. `password` is the password of the console itself. */
export type LoginMethod = "user" | "token" | "password"

export type LoginInput =
  | { readonly method: "user"; readonly user: string; readonly password: string }
  | { readonly method: "token"; readonly token: string }
  | { readonly method: "password"; readonly password: string }

export interface Access {
  readonly version: string
  /** The address of a broker, for commands. */
  readonly bootstrap: string
  /** Null: the request needed no login. Empty: the login has no name. */
  readonly user: string | null
  readonly isReadOnly: boolean
  /** The HTTP API and the schema registry are on the port of the console. */
  readonly hasHttpApi: boolean
}

export interface Session {
  readonly methods: readonly LoginMethod[]
  /** Null: a login is needed. */
  readonly access: Access | null
}

export interface SessionCalls {
  "session.describe": Call<Nothing, Session>
  "session.login": Call<LoginInput, null>
  "session.logout": Call<Nothing, null>
}
