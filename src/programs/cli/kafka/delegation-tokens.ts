/** `kafka-delegation-tokens.sh`: creates, renews, expires and describes tokens. Like Kafka's, it prints their HMACs. */
import { type Admin, ClientError, type DelegationToken } from "../../../client/index.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { visible } from "../../command/text.js"
import { principalsOf } from "./acl-options.js"
import { numberOf, type Options, readOptions, required } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"

const spec = {
  create: "flag",
  renew: "flag",
  expire: "flag",
  describe: "flag",
  "owner-principal": "values",
  "renewer-principal": "values",
  "max-life-time-period": "value",
  "renew-time-period": "value",
  "expiry-time-period": "value",
  hmac: "value",
} as const

const columnWidths = {
  TOKENID: 15,
  HMAC: 30,
  OWNER: 15,
  REQUESTER: 15,
  RENEWERS: 25,
  ISSUEDATE: 15,
  EXPIRYDATE: 15,
  MAXDATE: 15,
}

export async function delegationTokens(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const [action, second] = (["create", "renew", "expire", "describe"] as const).filter(options.has)
  if (action === undefined || second !== undefined)
    throw new OptionError("Command must include exactly one action: --create, --renew, --expire or --describe")
  return withCluster(io, options, async ({ admin }) => {
    try {
      if (action === "create") await create(io, admin, options)
      else if (action === "describe") await describe(io, admin, options)
      else await changeEnd(io, admin, options, action)
      return undefined
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      io.stderr.write(`${exceptionText(error)}\n`)
      return exitCodes.failed
    }
  })
}

function periodOf(options: Options, name: string): number | undefined {
  required(options, name)
  return numberOf(options, name)
}

const listText = (items: readonly string[]): string => `[${items.join(", ")}]`

/** Local time with minutes. */
const dateText = (ms: number): string =>
  new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toJSON()?.slice(0, 16) ?? "never"

function printTokens(io: Io, tokens: readonly DelegationToken[]): void {
  const widths = Object.values(columnWidths)
  const printRow = (cells: readonly string[]) =>
    print(io, `\n${cells.map((cell, column) => visible(cell).padEnd(widths[column]!)).join(" ")}`)
  printRow(Object.keys(columnWidths))
  for (const { tokenId, hmac, owner, requester, renewers, issuedMs, expiresMs, maxExpiresMs } of tokens)
    printRow([
      tokenId,
      hmac,
      owner,
      requester,
      listText(renewers),
      ...[issuedMs, expiresMs, maxExpiresMs].map(dateText),
    ])
}

async function create(io: Io, admin: Admin, options: Options): Promise<void> {
  const renewers = principalsOf(options, "renewer-principal")
  const [owner] = principalsOf(options, "owner-principal")
  const maxLifetimeMs = periodOf(options, "max-life-time-period")
  print(
    io,
    `Calling create token operation with renewers :${listText(renewers)} , max-life-time-period :${maxLifetimeMs}`,
  )
  const token = await admin.createDelegationToken({ owner, renewers, maxLifetimeMs })
  print(io, `Created delegation token with tokenId : ${token.tokenId}`)
  printTokens(io, [token])
}

async function changeEnd(io: Io, admin: Admin, options: Options, action: "renew" | "expire"): Promise<void> {
  const hmac = required(options, "hmac")
  const periodMs = periodOf(options, action === "renew" ? "renew-time-period" : "expiry-time-period")
  print(io, `Calling ${action} token operation with hmac :${hmac} , ${action}-time-period :${periodMs}`)
  const { expiresMs } = await admin[`${action}DelegationToken`](hmac, { periodMs })
  print(io, `Completed ${action} operation. New expiry date : ${dateText(expiresMs)}`)
}

async function describe(io: Io, admin: Admin, options: Options): Promise<void> {
  const owners = options.has("owner-principal") ? principalsOf(options, "owner-principal") : undefined
  print(
    io,
    `Calling describe token operation for ${owners === undefined ? "current user." : `owners: ${listText(owners)}`}`,
  )
  const tokens = await admin.describeDelegationTokens(owners)
  io.stdout.write(`Total number of tokens : ${tokens.length}`)
  printTokens(io, tokens)
}
