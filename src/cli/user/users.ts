/** `ottla user create`, `password`, `list` and `delete`. */
import { setEveryPassword } from "../../client/admin/passwords.js"
import { BrokerError, type ScramMechanismName } from "../../client/index.js"
import { confirm } from "../confirm.js"
import { CommandError, NotFoundError, UsageError } from "../errors.js"
import type { OutputForm } from "../forms.js"
import { type Change, printChanges, printListing } from "../output.js"
import { runSession, type SessionFlags } from "../session.js"
import { visible } from "../text.js"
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
  (flags: PasswordFlags, given: string): Promise<void> =>
    runSession(flags, async ({ admin, env, say }) => {
      const { generate, mechanism, iterations, output } = flags
      if (generate && output === "name") throw new UsageError("--output name would not show the generated password")
      const name = userName(given)
      const user = (await admin.describeUsers([name]))[0]!
      if (user.error !== undefined && user.error.code !== "RESOURCE_NOT_FOUND") throw user.error
      if (isNew && user.error === undefined)
        throw new CommandError(`user ${name} exists; change its password with ottla user password`)
      if (!isNew && user.error !== undefined) throw new NotFoundError(`there is no user ${name}`)
      const password = generate ? env.random.bytes(generatedBytes).toString("hex") : await readPassword()
      await setEveryPassword(
        admin,
        { name, password, mechanism, iterations },
        user.error === undefined ? user : undefined,
      )
      const what = isNew ? `created user ${name}` : `changed the password of user ${name}`
      const done = generate ? `${what}\npassword: ${password}` : what
      return printChanges([{ name, done, data: { password: generate ? password : null } }], output, say)
    })

export const create = setPassword(true)
export const password = setPassword(false)

export const list = (flags: ListFlags): Promise<void> =>
  runSession(flags, async ({ admin }) => {
    printListing(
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

export const remove = (flags: DeleteFlags, ...given: string[]): Promise<void> =>
  runSession(flags, async ({ admin, say }) => {
    const names = given.map(userName)
    await confirm(`Delete user ${visible(names.join(", "))}?`, flags.yes)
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
    return printChanges(changes, flags.output, say)
  })
