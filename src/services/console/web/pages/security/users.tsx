/** The tab for SCRAM users. A password is only in the state of its form and in the body of its call. */
import { useState } from "preact/hooks"
import type { ScramUser } from "../../../shared/security.js"
import { useAccess } from "../../kit/access.js"
import { Action, ActionForm, PreviewForm } from "../../kit/action.js"
import { call, refreshMs, useCall } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { TextField } from "../../kit/fields.js"
import { useKept } from "../../kit/kept.js"
import { Empty, Note } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { Listed } from "./listed.js"
import { RowAction, RowButton } from "./row-action.js"

const keyOf = ({ name }: ScramUser): string => name

const columns: readonly Column<ScramUser>[] = [
  { title: "User", value: keyOf },
  { title: "Mechanisms", value: ({ mechanisms }) => mechanisms.join(", ") },
  {
    title: "Rights",
    show: ({ name }) => <a href={href(["security"], { tab: "acls", principal: `User:${name}` })}>ACLs</a>,
    width: 6,
  },
]
const withButtons: typeof columns = [
  ...columns,
  {
    title: "Actions",
    show: ({ name }) => (
      <>
        <RowButton action="password" rowKey={name} text="Change password" label={`of ${name}`} />
        <RowButton action="delete-user" rowKey={name} text="Delete" label={name} />
      </>
    ),
    width: 16,
  },
]

export function Users() {
  const result = useCall("security.users", {}, refreshMs)
  const empty = (
    <Empty title="There are no SCRAM users">
      <p>Users with a certificate, a token or the mechanism PLAIN are not in this list. To create a user:</p>
      <Command line={useOttla()(["user", "create"], ["alice"], ["--generate"])} />
    </Empty>
  )
  return (
    <Listed result={result} what="SCRAM users" needs="describe">
      {({ rows, mayChange }) => (
        <>
          <Table
            label="Users"
            rows={rows}
            columns={mayChange ? withButtons : columns}
            keyOf={keyOf}
            empty={empty}
            tools={
              <Action id="create-user" title="Create user" button="primary" isAllowed={mayChange}>
                <Password />
              </Action>
            }
          />
          <RowAction id="password" title="Change password" isAllowed={mayChange} rows={rows} keyOf={keyOf}>
            {({ name }) => <Password of={name} />}
          </RowAction>
          <RowAction id="delete-user" title="Delete user" isAllowed={mayChange} rows={rows} keyOf={keyOf}>
            {({ name }) => <DeleteUser name={name} />}
          </RowAction>
        </>
      )}
    </Listed>
  )
}

function OwnUser({ name }: { readonly name: string }) {
  return useAccess().user === name ? <Note tone="warn">This is your own user. Your session will end.</Note> : null
}

/** `of` undefined: the user is new. */
function Password({ of }: { readonly of?: string }) {
  const [typed, setTyped] = useKept("typed", "")
  const [password, setPassword] = useState("")
  const [repeated, setRepeated] = useState("")
  const isNew = of === undefined
  const name = of ?? typed.trim().replace(/^User:/, "")
  const secret = { type: "password", complete: "new-password", isRequired: true } as const
  return (
    <ActionForm
      submit={isNew ? "Create the user" : "Change the password"}
      command={useOttla()(["user", isNew ? "create" : "password"], [name || "NAME"])}
      obstacle={[
        name === "" && "Enter a name.",
        (password === "" || password !== repeated) && "Enter the same password twice.",
      ].find((each) => each !== false)}
      run={async () => {
        await call("security.setPassword", { name, password, isNew })
        return isNew
          ? `The user ${name} was created. Give it rights with ACLs.`
          : `The password of ${name} was changed.`
      }}
    >
      {isNew ? (
        <TextField isName label="Name" value={typed} onChange={setTyped} isRequired />
      ) : (
        <p>The clients of {name} will need the new password.</p>
      )}
      {!isNew && <OwnUser name={name} />}
      <TextField {...secret} label="Password" hint="The command asks for it." value={password} onChange={setPassword} />
      <TextField
        {...secret}
        label="Repeat the password"
        hint={password.startsWith(repeated) ? undefined : "The passwords differ."}
        value={repeated}
        onChange={setRepeated}
      />
    </ActionForm>
  )
}

function DeleteUser({ name }: { readonly name: string }) {
  return (
    <PreviewForm
      action="security.deleteUser"
      input={{ name }}
      submit="Delete the user"
      command={useOttla()(["user", "delete"], [name], ["--yes"])}
      confirm={name}
      show={({ state }) => state && <p>It has passwords for {state.mechanisms.join(" and ")}.</p>}
      done={() => `The user ${name} was deleted.`}
    >
      <p>The user can no longer log in. Its ACLs and quotas stay.</p>
      <OwnUser name={name} />
    </PreviewForm>
  )
}
