/** `ottla quota set`, `delete`, `list` and `throttled`. */
import type { QuotaChange } from "../../../client/admin/quotas.js"
import { entityText, partsOf, type QuotaEntity, type QuotaName, quotaKinds } from "../../../core/protocol/quotas.js"
import { NotFoundError, UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { exitCodeOfAll, printChanges, printListing } from "../output.js"
import { runSession, type Session, type SessionFlags } from "../../command/session.js"
import { parseRate, parseSize } from "../units.js"

export interface ListFlags extends SessionFlags {
  readonly output: OutputForm
}

export interface EntityFlags extends ListFlags {
  readonly user?: string
  readonly clientId?: string
  readonly ip?: string
  readonly defaultUser: boolean
  readonly defaultClientId: boolean
  readonly defaultIp: boolean
}

export interface ChangeFlags extends EntityFlags {
  readonly dryRun: boolean
}

function filterOf(flags: EntityFlags): QuotaEntity {
  const part = (field: keyof QuotaEntity, flag: string, isDefault: boolean) => {
    if (flags[field] === undefined) return isDefault ? { [field]: null } : {}
    if (isDefault) throw new UsageError(`give either --${flag} or --default-${flag}`)
    // ACLs name a user with this prefix, and quotas without it.
    return { [field]: field === "user" ? flags[field].replace(/^User:/, "") : flags[field] }
  }
  return {
    ...part("user", "user", flags.defaultUser),
    ...part("clientId", "client-id", flags.defaultClientId),
    ...part("ip", "ip", flags.defaultIp),
  }
}

function entityOf(flags: EntityFlags): QuotaEntity {
  const entity = filterOf(flags)
  if (partsOf(entity).length > 0) return entity
  throw new UsageError("give --user, --client-id or --ip, or a default such as --default-user")
}

function quotaName(text: string, { ip }: QuotaEntity): QuotaName {
  const names = (Object.keys(quotaKinds) as QuotaName[]).filter(
    (name) => (quotaKinds[name].of === "ip") === (ip !== undefined),
  )
  if (names.includes(text as QuotaName)) return text as QuotaName
  throw new UsageError(
    `${text} is not a quota of ${ip === undefined ? "users and client ids" : "IP addresses"}; use ${names.join(", ")}`,
  )
}

const parseLimit = (name: QuotaName, text: string): number =>
  name.endsWith("byte_rate")
    ? parseSize(text.replace(/\/s$/, ""))
    : parseRate(name === "request_percentage" ? text.replace(/%$/, "") : text)

function rateText(name: string, value: number): string {
  const rounded = (number: number) => Number(number.toPrecision(4))
  if (!name.endsWith("byte_rate")) return `${rounded(value)}${name === "request_percentage" ? "%" : "/s"}`
  const power = Math.min(3, Math.floor(Math.log10(Math.max(1, value)) / 3))
  return `${rounded(value / 1000 ** power)} ${["B", "kB", "MB", "GB"][power]}/s`
}

async function apply({ admin, io }: Session, flags: ChangeFlags, change: QuotaChange): Promise<number> {
  const [result] = await admin.alterQuotas([change], { validateOnly: flags.dryRun })
  const name = entityText(change.entity)
  const parts = Object.entries(change.values).map(
    ([quota, limit]) =>
      `${quota} ${flags.dryRun ? "would be" : "is"} ${limit === null ? "deleted" : rateText(quota, limit)}`,
  )
  return printChanges(
    io,
    [{ name, done: `${name}: ${parts.join(", ")}`, data: change, error: result!.error }],
    flags.output,
  )
}

export const set = (io: Io, flags: ChangeFlags, settings: readonly string[]): Promise<number> =>
  runSession(io, flags, async (session) => {
    const entity = entityOf(flags)
    const values = settings.map((setting) => {
      const [, name, limit] = /^([^=]+)=(.+)$/.exec(setting) ?? []
      if (name === undefined) throw new UsageError(`${setting} has no limit; write it as producer_byte_rate=10MB`)
      return [name, parseLimit(quotaName(name, entity), limit!)]
    })
    return apply(session, flags, { entity, values: Object.fromEntries(values) })
  })

export const remove = (io: Io, flags: ChangeFlags, texts: readonly string[]): Promise<number> =>
  runSession(io, flags, async (session) => {
    const entity = entityOf(flags)
    const wanted: string[] = texts.map((text) => quotaName(text, entity))
    const [present] = await session.admin.describeQuotas({ ...entity, strict: true })
    const names = Object.keys(present?.values ?? {}).filter((name) => wanted.length === 0 || wanted.includes(name))
    if (names.length === 0) throw new NotFoundError(`${entityText(entity)} has no ${wanted.join(" or ") || "quotas"}`)
    return apply(session, flags, { entity, values: Object.fromEntries(names.map((name) => [name, null])) })
  })

export const list = (io: Io, flags: EntityFlags): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const all = await admin.describeQuotas(filterOf(flags))
    printListing(
      io,
      {
        rows: all.flatMap(({ entity, values }) =>
          Object.entries(values)
            .sort()
            .map(([quota, limit]) => ({ entity, quota, limit })),
        ),
        columns: [
          { head: "SET FOR", of: ({ entity }) => entityText(entity) },
          { head: "QUOTA", of: ({ quota }) => quota },
          { head: "LIMIT", of: ({ quota, limit }) => rateText(quota, limit) },
        ],
        nameOf: ({ entity, quota }) => `${entityText(entity)}: ${quota}`,
        none: "no quotas were found",
      },
      flags.output,
    )
    return undefined
  })

export const throttled = (io: Io, flags: ListFlags): Promise<number> =>
  runSession(io, flags, async ({ admin, say }) => {
    const brokers = await admin.listThrottledClients()
    for (const { error } of brokers) if (error !== undefined) say(error.message)
    printListing(
      io,
      {
        rows: brokers.flatMap((each) =>
          each.error === undefined ? each.clients.map((client) => ({ broker: each.broker, ...client })) : [],
        ),
        columns: [
          { head: "BROKER", of: ({ broker }) => String(broker) },
          { head: "USER", of: ({ client }) => client.user ?? "-" },
          { head: "CLIENT ID", of: ({ client }) => client.clientId || "-" },
          { head: "ADDRESS", of: ({ client }) => client.ip ?? "-" },
          { head: "QUOTA", of: ({ quota }) => quota },
          { head: "SET FOR", of: ({ entity }) => entityText(entity) },
          { head: "LIMIT", of: ({ quota, limit }) => rateText(quota, limit) },
          // Only the active controller knows the rate of mutations.
          { head: "RATE", of: ({ quota, rate }) => (rate === 0 ? "-" : rateText(quota, rate)) },
          { head: "LAST WAIT", of: ({ lastThrottleMs }) => `${lastThrottleMs} ms` },
        ],
        nameOf: ({ client }) => entityText(client),
        none: brokers.some(({ error }) => error !== undefined) ? "" : "no client is throttled",
      },
      flags.output,
    )
    return exitCodeOfAll(brokers.map(({ error }) => error))
  })
