/** The part of `kafka-configs.sh` for users, clients and IP addresses: quotas and SCRAM credentials. */
import { OptionError } from "../../command/errors.js"
import { doubleText } from "../../../core/base/java-double.js"
import { ownValue } from "../../../core/base/own-value.js"
import type { Admin, ConfigChange, ScramMechanismName } from "../../../client/index.js"
import { type QuotaEntity, quotaKinds } from "../../../core/protocol/quotas.js"
import { iterationsMin, scramMechanismOf } from "../../../core/security/sasl/scram.js"
import type { Io } from "../../command/io.js"
import { visible } from "../../command/text.js"
import type { Options } from "./options.js"
import { print } from "./tool.js"

export const clientTypes = {
  users: { option: "user", field: "user", label: "user-principal" },
  clients: { option: "client", field: "clientId", label: "client-id" },
  ips: { option: "ip", field: "ip", label: "ip" },
} as const

/** `name` is null for the default, and undefined for all. */
type Part = (typeof clientTypes)[keyof typeof clientTypes] & { readonly name: string | null | undefined }

/** Undefined: the options name another type. Errors: OptionError. */
export function clientEntityOf(options: Options): Part[] | undefined {
  const given = [...options.values("entity-name")]
  const types = [...options.values("entity-type")]
  const names = options.order
    .filter((option) => option === "entity-name" || option === "entity-default")
    .map((option) => (option === "entity-name" ? given.shift() : null))
  if (names.includes("") && types.some((type) => Object.hasOwn(clientTypes, type)))
    throw new OptionError("--entity-name is empty; use --entity-default for the default")
  const hasLongForm = types.length + names.length > 0
  for (const suffix of ["", "-defaults"])
    for (const type of ["clients", "users", "ips"] as const) {
      const option = clientTypes[type].option + suffix
      if (!options.has(option)) continue
      if (hasLongForm)
        throw new OptionError(
          "--entity-{type,name,default} should not be used in conjunction with specific entity flags",
        )
      types.push(type)
      names.push(options.value(option) ?? null)
    }
  if (!types.some((type) => Object.hasOwn(clientTypes, type))) return undefined
  if (types.length > 1 && types.toSorted().join() !== "clients,users")
    throw new OptionError("Only 'users' and 'clients' entity types may be specified together")
  if (names.length > types.length) throw new OptionError("More entity names specified than entity types")
  return types.map((type, index) => ({ ...clientTypes[type as keyof typeof clientTypes], name: names[index] }))
}

const entityOf = (parts: readonly Part[]): QuotaEntity =>
  Object.fromEntries(parts.map(({ field, name }) => [field, name]))

const isOnlyUser = (parts: readonly Part[]): boolean => parts.every(({ field }) => field === "user")

export async function describeClients(io: Io, admin: Admin, parts: readonly Part[]): Promise<undefined> {
  const any = parts.filter(({ name }) => name === undefined).map(({ field }) => field)
  for (const { entity, values } of await admin.describeQuotas({ ...entityOf(parts), any, strict: true })) {
    const who = Object.values(clientTypes)
      .filter(({ field }) => entity[field] !== undefined)
      .map(({ field, label }) => (entity[field] === null ? `the default ${label}` : `${label} '${entity[field]}'`))
    const quotas = Object.entries(values).map(([name, value]) => `${name}=${doubleText(value)}`)
    print(io, visible(`Quota configs for ${who.join(", ")} are ${quotas.sort().join(", ")}`))
  }
  const { name } = parts[0]!
  if (!isOnlyUser(parts) || name === null) return undefined
  for (const user of await admin.describeUsers(name === undefined ? undefined : [name])) {
    if (user.error?.code === "RESOURCE_NOT_FOUND") continue
    if (user.error !== undefined) throw user.error
    const all = user.credentials.map(
      ({ mechanism, iterations }) => `${mechanism.toUpperCase()}=iterations=${iterations}`,
    )
    print(io, visible(`SCRAM credential configs for user-principal '${user.name}' are ${all.join(", ")}`))
  }
  return undefined
}

export async function alterClients(
  io: Io,
  admin: Admin,
  parts: readonly Part[],
  changes: readonly ConfigChange[],
): Promise<undefined> {
  if (parts.some(({ name }) => name === undefined))
    throw new OptionError(
      "An entity-name or default entity must be specified with --alter of users, clients, brokers or ips",
    )
  const { option, name } = parts[0]!
  const credentials = changes.filter((change) => scramMechanismOf(change.name) !== undefined)
  if (credentials.length === 0) await alterQuotas(admin, parts, changes)
  else if (!isOnlyUser(parts))
    throw new OptionError("SCRAM credentials can only be changed for the entity type 'users'")
  else if (!name)
    throw new OptionError(
      "The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials using --bootstrap-server.",
    )
  else if (credentials.length < changes.length)
    throw new OptionError(
      "Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server.",
    )
  else await alterCredentials(admin, name, credentials)
  print(
    io,
    name === null
      ? `Completed updating default config for ${option}s in the cluster.`
      : `Completed updating config for ${option} ${name}.`,
  )
  return undefined
}

async function alterQuotas(admin: Admin, parts: readonly Part[], changes: readonly ConfigChange[]): Promise<void> {
  const entity = entityOf(parts)
  const kind = entity.ip === undefined ? "client" : "ip"
  const unknown = changes.filter(({ name }) => ownValue<{ of: string }>(quotaKinds, name)?.of !== kind)
  if (unknown.length > 0) {
    const [what, type] =
      kind === "ip"
        ? ["connection quota", "ips"]
        : isOnlyUser(parts)
          ? ["quota and SCRAM credential", "users"]
          : ["quota", "clients"]
    throw new OptionError(
      `Only ${what} configs can be added for '${type}' using --bootstrap-server. Unexpected config names: ${unknown.map(({ name }) => name).join(",")}`,
    )
  }
  const [old] = await admin.describeQuotas({ ...entity, strict: true })
  const values = changes.map(({ name, value, operation }) => {
    if (operation === "delete" && !Object.hasOwn(old?.values ?? {}, name))
      throw new OptionError(`Invalid config(s): ${name}`)
    if (operation === "delete") return [name, null]
    if (!value || !Number.isFinite(Number(value)))
      throw new OptionError(`Cannot parse quota configuration value for ${name}: ${value}`)
    return [name, Number(value)]
  })
  const [altered] = await admin.alterQuotas([{ entity, values: Object.fromEntries(values) }])
  if (altered!.error !== undefined) throw altered!.error
}

async function alterCredentials(admin: Admin, name: string, changes: readonly ConfigChange[]): Promise<void> {
  const steps = changes.map((change) => {
    const mechanism = change.name.toLowerCase() as ScramMechanismName
    if (change.operation === "delete") return () => admin.deleteUser({ name, mechanism })
    const [, count = "-1", password] = /^(?:iterations=(-?\d+),)?password=(.+)$/s.exec(change.value ?? "") ?? []
    if (password === undefined)
      throw new OptionError(`Invalid credential property ${change.name}: write it as [iterations=4096,password=...]`)
    const iterations = count === "-1" ? iterationsMin : Number(count)
    if (iterations < iterationsMin)
      throw new OptionError(
        `Iterations ${iterations} is less than the minimum ${iterationsMin} required for ${change.name}`,
      )
    return () => admin.setUser({ name, mechanism, password, iterations })
  })
  for (const step of steps) await step()
}
