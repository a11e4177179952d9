/** `ottla token create`, `list`, `renew` and `expire`. Only `create` prints the secret of a token. */
import { principalOf } from "../../../core/security/acl-rules.js"
import { NotFoundError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { printChanges, printListing } from "../output.js"
import { runSession, type SessionFlags } from "../../command/session.js"

export interface ListFlags extends SessionFlags {
  readonly output: OutputForm
  readonly owner?: string
}

export interface CreateFlags extends ListFlags {
  readonly renewer?: readonly string[]
  /** In milliseconds. */
  readonly lifetime?: number
}

export interface PeriodFlags extends SessionFlags {
  readonly output: OutputForm
  /** In milliseconds. */
  readonly period?: number
}

/** A broker without a limit returns a time that no date can hold. */
const timeText = (ms: number): string => new Date(ms).toJSON()?.replace(/\.\d+/, "") ?? "never"

export const create = (io: Io, flags: CreateFlags): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const token = await admin.createDelegationToken({
      owner: flags.owner && principalOf(flags.owner),
      renewers: flags.renewer?.map(principalOf),
      maxLifetimeMs: flags.lifetime,
    })
    const done = [
      `# token ${token.tokenId} of ${token.owner}, valid until ${timeText(token.expiresMs)}; use it with a SCRAM mechanism`,
      `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="${token.tokenId}" password="${token.hmac}" tokenauth="true";`,
    ].join("\n")
    return printChanges(io, [{ name: token.tokenId, done, data: token }], flags.output)
  })

export const list = (io: Io, flags: ListFlags): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const tokens = await admin.describeDelegationTokens(
      flags.owner === undefined ? undefined : [principalOf(flags.owner)],
    )
    printListing(
      io,
      {
        rows: tokens.map(({ hmac: _, ...token }) => token).sort((a, b) => a.issuedMs - b.issuedMs),
        columns: [
          { head: "TOKEN", of: ({ tokenId }) => tokenId },
          { head: "OWNER", of: ({ owner }) => owner },
          { head: "RENEWERS", of: ({ renewers }) => renewers.join(", ") || "-" },
          { head: "EXPIRES", of: ({ expiresMs }) => timeText(expiresMs) },
          { head: "RENEWABLE UNTIL", of: ({ maxExpiresMs }) => timeText(maxExpiresMs) },
        ],
        nameOf: ({ tokenId }) => tokenId,
        none: "there are no tokens",
      },
      flags.output,
    )
    return undefined
  })

const changeEnd =
  (method: "renewDelegationToken" | "expireDelegationToken") =>
  (io: Io, flags: PeriodFlags, name: string): Promise<number> =>
    runSession(io, flags, async ({ admin }) => {
      const token = (await admin.describeDelegationTokens()).find(({ tokenId }) => tokenId === name)
      // The argument is not repeated, because Kafka's tool takes the secret in its place.
      if (token === undefined) throw new NotFoundError("there is no token with this id; see ottla token list")
      const data = await admin[method](token.hmac, { periodMs: flags.period })
      return printChanges(io, [{ name, done: `token ${name} ends at ${timeText(data.expiresMs)}`, data }], flags.output)
    })

export const renew = changeEnd("renewDelegationToken")
export const expire = changeEnd("expireDelegationToken")
