/** `kafka-acls.sh`: adds, removes and lists ACLs. */
import { createInterface } from "node:readline/promises"
import { type Acl, type Admin, ClientError } from "../../../client/index.js"
import { findAcls } from "../acl/acls.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { visible } from "../../command/text.js"
import {
  checkOptions,
  type Entry,
  entriesByResource,
  javaName,
  principalsOf,
  type Resource,
  resourcesOf,
} from "./acl-options.js"
import { type Options, readOptions } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"

const spec = {
  add: "flag",
  remove: "flag",
  list: "flag",
  topic: "values",
  group: "values",
  cluster: "flag",
  "transactional-id": "values",
  "delegation-token": "values",
  "user-principal": "values",
  "resource-pattern-type": "value",
  operation: "values",
  "allow-principal": "values",
  "deny-principal": "values",
  "allow-host": "values",
  "deny-host": "values",
  principal: "values",
  producer: "flag",
  consumer: "flag",
  idempotent: "flag",
  force: "flag",
} as const

export async function acls(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  checkOptions(options)
  const run = options.has("add") ? add : options.has("remove") ? remove : list
  return withCluster(io, options, async ({ admin }) => {
    try {
      await run(io, admin, options)
      return undefined
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      print(io, `Error while executing ACL command: ${visible(exceptionText(error))}`)
      return exitCodes.failed
    }
  })
}

const resourceText = ({ resourceType, resourceName, patternType }: Resource): string =>
  `ResourcePattern(resourceType=${javaName(resourceType)}, name=${visible(resourceName)}, patternType=${javaName(patternType ?? "any")})`

const entryText = ({ principal, host, operation, permission }: Entry): string =>
  visible(
    `(principal=${principal}, host=${host}, operation=${javaName(operation)}, permissionType=${javaName(permission)})`,
  )

const entryLines = (entries: readonly Entry[]): string => entries.map((entry) => `\t${entryText(entry)}\n`).join("")

async function add(io: Io, admin: Admin, options: Options): Promise<void> {
  for (const { resource, entries } of entriesByResource(options)) {
    if (entries.length === 0)
      throw new OptionError("You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.")
    const existing = new Set((await admin.describeAcls(resource)).map(entryText))
    for (const text of entries.map(entryText))
      if (existing.has(text)) print(io, `Acl (pattern=${resourceText(resource)}, entry=${text}) already exists.`)
    const missing = entries.filter((entry) => !existing.has(entryText(entry)))
    if (missing.length === 0) continue
    print(io, `Adding ACLs for resource \`${resourceText(resource)}\`: \n ${entryLines(missing)}`)
    for (const { error } of await admin.createAcls(missing.map((entry) => ({ ...resource, ...entry }) as Acl)))
      if (error !== undefined) throw error
  }
}

async function remove(io: Io, admin: Admin, options: Options): Promise<void> {
  for (const { resource, entries } of entriesByResource(options)) {
    const what = entries.length === 0 ? "delete all ACLs for" : `remove ACLs: \n ${entryLines(entries)} from`
    const question = `Are you sure you want to ${what} resource filter \`${resourceText(resource)}\`? (y/n)`
    if (!options.has("force") && !(await agrees(io, question))) continue
    const filters = entries.length === 0 ? [resource] : entries.map((entry) => ({ ...resource, ...entry }))
    for (const { error } of await admin.deleteAcls(filters)) if (error !== undefined) throw error
  }
}

async function agrees(io: Io, question: string): Promise<boolean> {
  print(io, question)
  if (!io.stdin.isTTY) throw new OptionError("There is no terminal to confirm this: add --force")
  const lines = createInterface({ input: io.stdin })
  const { value = "" } = await lines[Symbol.asyncIterator]().next()
  lines.close()
  return value.trim().toLowerCase() === "y"
}

async function list(io: Io, admin: Admin, options: Options): Promise<void> {
  const resources = resourcesOf(options)
  const principals = principalsOf(options, "principal")
  const found = await findAcls(admin, resources.length === 0 ? [{}] : resources)
  if (principals.length === 0) printByResource(io, found)
  for (const principal of principals) {
    print(io, `ACLs for principal \`${principal}\``)
    printByResource(
      io,
      found.filter((acl) => acl.principal === principal),
    )
  }
}

function printByResource(io: Io, found: readonly Acl[]): void {
  const lines = new Map<string, string>()
  for (const acl of found) {
    const resource = resourceText(acl)
    lines.set(resource, (lines.get(resource) ?? "") + entryLines([acl]))
  }
  for (const [resource, entries] of lines) print(io, `Current ACLs for resource \`${resource}\`:\n${entries}`)
}
