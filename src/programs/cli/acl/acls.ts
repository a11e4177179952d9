/** `ottla acl allow`, `deny`, `list` and `delete`. */
import type { Acl, AclFilter, Admin } from "../../../client/index.js"
import { subjectOf } from "../../../core/security/acl-rules.js"
import { confirm } from "../confirm.js"
import { NotFoundError, UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { printChanges, printListing } from "../output.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { kebab, visible } from "../../command/text.js"
import { aclsOf, filtersOf, type SelectionFlags } from "./selection.js"

interface AclFlags extends SessionFlags, SelectionFlags {
  readonly output: OutputForm
}

export interface AddFlags extends AclFlags {
  readonly dryRun: boolean
}

export interface ListFlags extends AclFlags {
  readonly permission?: Acl["permission"]
}

export interface DeleteFlags extends AddFlags, ListFlags {
  readonly yes: boolean
}

type ShownAcl = Omit<Acl, "resourceType"> & { readonly resourceType: Acl["resourceType"] | "subject" }

function shown(acl: Acl): ShownAcl {
  const subject = subjectOf(acl)
  return subject === undefined ? acl : { ...acl, resourceType: "subject", resourceName: subject }
}

const patternText = ({ resourceName, patternType }: ShownAcl): string =>
  resourceName + (patternType === "prefixed" ? "*" : "")

const aclText = (acl: ShownAcl): string =>
  visible(
    `${acl.permission} ${acl.principal} to ${kebab(acl.operation)} ${kebab(acl.resourceType)} ${patternText(acl)}${acl.host === "*" ? "" : ` from ${acl.host}`}`,
  )

/** Returns the ACLs that any filter selects, sorted and without repetitions. */
export async function findAcls(admin: Admin, filters: readonly AclFilter[]): Promise<Acl[]> {
  const found = new Map<string, Acl>()
  for (const filter of filters)
    for (const acl of await admin.describeAcls(filter))
      found.set(JSON.stringify([acl.principal, acl.resourceType, acl.resourceName, acl]), acl)
  return [...found.keys()].sort().map((key) => found.get(key)!)
}

/** Empty if the cluster has no SCRAM users or does not list them. Names of certificates are not checked. */
async function unknownUsers(admin: Admin, acls: readonly Acl[]): Promise<string[]> {
  const known = new Set((await admin.describeUsers().catch(() => [])).map(({ name }) => name))
  const names = new Set(acls.flatMap(({ principal }) => /^User:([^=*]+)$/.exec(principal)?.[1] ?? []))
  return known.size === 0 ? [] : [...names].filter((name) => name !== "ANONYMOUS" && !known.has(name))
}

const add =
  (permission: Acl["permission"]) =>
  (io: Io, flags: AddFlags, ...users: string[]): Promise<number> =>
    runSession(io, flags, async ({ admin, say }) => {
      const { dryRun } = flags
      const acls = aclsOf(flags, users, permission)
      const results = dryRun ? [] : await admin.createAcls(acls)
      if (permission === "allow" && flags.consumer && !flags.group?.length && flags.topic?.length)
        say("note: a consumer in a group also needs --consumer --group NAME")
      if (!dryRun)
        for (const name of await unknownUsers(admin, acls))
          say(`note: there is no SCRAM user ${name}; check the name, unless the user logs in in another way`)
      const changes = acls.map(shown).map((acl, index) => ({
        name: aclText(acl),
        done: `${dryRun ? "would add" : "added"}: ${aclText(acl)}`,
        data: { ...acl, dryRun },
        error: results[index]?.error,
      }))
      return printChanges(io, changes, flags.output)
    })

export const allow = add("allow")
export const deny = add("deny")

export const list = (io: Io, flags: ListFlags, ...users: string[]): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const filters = filtersOf(flags, users).map(
      (filter): AclFilter => ({
        ...filter,
        permission: flags.permission,
        patternType: filter.patternType === "literal" ? "match" : filter.patternType,
      }),
    )
    printListing(
      io,
      {
        rows: (await findAcls(admin, filters)).map(shown),
        columns: [
          { head: "PRINCIPAL", of: ({ principal }) => principal },
          { head: "PERMISSION", of: ({ permission }) => permission },
          { head: "OPERATION", of: ({ operation }) => kebab(operation) },
          { head: "RESOURCE", of: ({ resourceType }) => kebab(resourceType) },
          { head: "NAME", of: patternText },
          { head: "HOST", of: ({ host }) => host },
        ],
        nameOf: aclText,
        none: "there are no such ACLs",
      },
      flags.output,
    )
    return undefined
  })

export const remove = (io: Io, flags: DeleteFlags, ...users: string[]): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const { dryRun, permission } = flags
    const filters = filtersOf(flags, users).map((filter) => ({ ...filter, permission }))
    if (users.length === 0 && filters[0]?.resourceType === undefined)
      throw new UsageError("name a user, or a resource such as --topic orders")
    const acls = await findAcls(admin, filters)
    if (acls.length === 0) throw new NotFoundError("there are no such ACLs; see ottla acl list")
    if (!dryRun) await confirm(io, `${acls.map(shown).map(aclText).join("\n")}\nDelete these ACLs?`, flags.yes)
    // Only the confirmed ACLs are deleted, even if the filters select more by now.
    const results = dryRun ? [] : await admin.deleteAcls(acls)
    const changes = acls.map(shown).map((acl, index) => ({
      name: aclText(acl),
      done: `${dryRun ? "would delete" : "deleted"}: ${aclText(acl)}`,
      data: { ...acl, dryRun },
      error: results[index]?.error,
    }))
    return printChanges(io, changes, flags.output)
  })
