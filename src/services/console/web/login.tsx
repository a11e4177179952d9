/** The login form. After a login, the address still names the page that the user wanted. */
import { useState } from "preact/hooks"
import type { Failure } from "../shared/calls.js"
import type { LoginInput, LoginMethod } from "../shared/session.js"
import { call, failureOf } from "./kit/api.js"
import { Select, TextField } from "./kit/fields.js"
import { Failed, Page } from "./kit/layout.js"
import { announce } from "./kit/notices.js"

const methodNames = { user: "Kafka user", token: "Token (OAuth)", password: "Password of the console" } as const

/** After a failure the session is still valid, so the page stays and says that. */
export const logOut = (): Promise<void> =>
  call("session.logout", {}).then(
    () => location.reload(),
    (thrown) => announce(`You are still logged in: ${failureOf(thrown).detail}.`, "bad"),
  )

export function Login({ methods }: { readonly methods: readonly LoginMethod[] }) {
  const [method, setMethod] = useState(methods[0])
  const [user, setUser] = useState("")
  const [password, setPassword] = useState("")
  const [error, setError] = useState<Failure>()
  if (method === undefined)
    return (
      <Page title="A login is needed">
        <p>
          Without a login, the console works only on its own machine, at 127.0.0.1. This cluster has no users, so give
          the console a password: start the broker with the setting <code>ottla.console.password</code>, or{" "}
          <code>ottla console</code> with the variable <code>OTTLA_CONSOLE_PASSWORD</code>.
        </p>
      </Page>
    )
  const inputs: Record<LoginMethod, LoginInput> = {
    user: { method: "user", user, password },
    token: { method: "token", token: password },
    password: { method: "password", password },
  }
  const submit = (event: Event) => {
    event.preventDefault()
    call("session.login", inputs[method]).then(
      () => location.reload(),
      (thrown) => setError(failureOf(thrown)),
    )
  }
  return (
    <Page title="Log in to Ottla">
      <form class="stack" onSubmit={submit}>
        {methods.length > 1 && (
          <Select<LoginMethod>
            label="Login"
            value={method}
            onChange={setMethod}
            options={methods.map((m) => [m, methodNames[m]])}
          />
        )}
        {method === "user" && (
          <TextField isName label="User" value={user} onChange={setUser} complete="username" isRequired />
        )}
        <TextField
          label={method === "token" ? "Token" : "Password"}
          type="password"
          complete="current-password"
          value={password}
          onChange={setPassword}
          isRequired
        />
        {error && <Failed error={error} />}
        <button type="submit" class="primary">
          Log in
        </button>
      </form>
    </Page>
  )
}
