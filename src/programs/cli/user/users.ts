/** `ottla user create`, `password`, `list` and `delete`. */
import { setEveryPassword } from "../../../client/admin/passwords.js"
import { BrokerError, type ScramMechanismName } from "../../../client/index.js"
import { confirm } from "../confirm.js"
import { CommandError, NotFoundError, UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { type Change, printChanges, printListing } from "../output.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { visible } from "../../command/text.js"
import { readPassword } from "./password.js"

export interface ListFlags extends SessionFlags {
  readonly output: OutputForm
}

export interface PasswordFlags extends ListFlags {
  readonly generate: boolean
  readonly mechanism?: ScramMechanismName
  readonly iterations?: number
}

export interface DeleteFlags extends ListFlags {
  readonly yes: boolean
}

const generatedBytes = 16

/** People also write the principal. */
const userName = (text: string): string => text.replace(/^User:/, "")

const setPassword =
  (isNew: boolean) =>
  (io: Io, flags: PasswordFlags, given: string): Promise<number> =>
    runSession(io, flags, async ({ admin, env }) => {
      const { generate, mechanism, iterations, output } = flags
      if (generate && output === "name") throw new UsageError("--output name would not show the generated password")
      const name = userName(given)
      const user = (await admin.describeUsers([name]))[0]!
      if (user.error !== undefined && user.error.code !== "RESOURCE_NOT_FOUND") throw user.error
      if (isNew && user.error === undefined)
        throw new CommandError(`user ${name} exists; change its password with ottla user password`)
      if (!isNew && user.error !== undefined) throw new NotFoundError(`there is no user ${name}`)
      const password = generate ? env.random.bytes(generatedBytes).toString("hex") : await readPassword(io)
      await setEveryPassword(
        admin,
        { name, password, mechanism, iterations },
        user.error === undefined ? user : undefined,
      )
      const what = isNew ? `created user ${name}` : `changed the password of user ${name}`
      const done = generate ? `${what}\npassword: ${password}` : what
      return printChanges(io, [{ name, done, data: { password: generate ? password : null } }], output)
    })

export const create = setPassword(true)
export const password = setPassword(false)

export const list = (io: Io, flags: ListFlags): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    printListing(
      io,
      {
        rows: (await admin.describeUsers()).filter((user) => user.error === undefined),
        columns: [
          { head: "USER", of: ({ name }) => name },
          { head: "MECHANISMS", of: ({ credentials }) => credentials.map(({ mechanism }) => mechanism).join(", ") },
        ],
        nameOf: ({ name }) => name,
        none: "there are no SCRAM users",
      },
      flags.output,
    )
    return undefined
  })

export const remove = (io: Io, flags: DeleteFlags, ...given: string[]): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const names = given.map(userName)
    await confirm(io, `Delete user ${visible(names.join(", "))}?`, flags.yes)
    const changes: Change[] = []
    for (const name of names) {
      const change = { name, done: `deleted user ${name}` }
      try {
        await admin.deleteUser({ name })
        changes.push(change)
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        changes.push({ ...change, error })
      }
    }
    return printChanges(io, changes, flags.output)
  })
