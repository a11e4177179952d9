/** `ottla mirror create`, `alter` and `delete`. */
import type { MirrorDescription, MirrorMode } from "../../../client/admin/mirror-types.js"
import { ClientError, ConfigError, withOptionRenamed } from "../../../client/errors.js"
import { Client } from "../../../client/index.js"
import { clientOptionsFor } from "../../command/connection/connection.js"
import { CommandError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { printChanges } from "../output.js"
import { commandTimeoutMs, reasonOf, runSession, type Session } from "../../command/session.js"
import { allMirrors, mirrorsOf } from "../../../services/mirror/modes.js"
import { mirrorsWith } from "./modes.js"
import { mirrorCommand } from "./next-command.js"
import type { ShowFlags } from "./show.js"
import { isSecuritySetting, portableSettings, type SourceFlags, sourceProperties } from "./source.js"

export interface CreateFlags extends ShowFlags, SourceFlags {
  readonly mode?: MirrorMode
  readonly check: boolean
}

export interface AlterFlags extends ShowFlags, SourceFlags {
  readonly unset?: readonly string[]
  readonly check: boolean
}

/** Runs `use` with a client of the source. Errors: CommandError, which names the source. */
export async function withSource<T>(
  { env, io }: Session,
  properties: ReadonlyMap<string, string>,
  use: (admin: Session["admin"]) => Promise<T>,
): Promise<T> {
  let client: Client | undefined
  try {
    client = new Client({ clientId: "ottla-cli", logger: {}, ...(await clientOptionsFor(io, env, { properties })) })
    return await use(client.impatientAdmin({ timeout: commandTimeoutMs }))
  } catch (error) {
    if (error instanceof ConfigError)
      throw new UsageError(withOptionRenamed(error, new Map([["bootstrap", "--source"]])))
    if (!(error instanceof ClientError)) throw error
    const reason = reasonOf(error, "--source-config")
    throw new CommandError(`the source ${properties.get("bootstrap.servers")}: ${reason}`)
  } finally {
    await client?.close()
  }
}

/** `mirror`: the mirror that gets this source. Errors: CommandError. */
async function checkSource(
  session: Session,
  settings: Readonly<Record<string, string>>,
  mirror?: MirrorDescription,
): Promise<void> {
  const { clusterId } = await withSource(session, new Map(Object.entries(settings)), (of) => of.describeCluster())
  const source = settings["bootstrap.servers"]
  if (clusterId === (await session.admin.describeCluster()).clusterId)
    throw new CommandError(`the source ${source} is the destination itself: both have the cluster id ${clusterId}`)
  if (mirror?.sourceClusterId && mirror.sourceClusterId !== clusterId)
    throw new CommandError(
      `the source ${source} is the cluster ${clusterId}, but the mirror ${mirror.name} copies the cluster ${mirror.sourceClusterId}. Correct the address, or create another mirror`,
    )
}

export const create = (io: Io, flags: CreateFlags, name: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const { admin, env } = session
    const settings = await portableSettings(env, sourceProperties(io, flags))
    const source = settings["bootstrap.servers"]
    if (!source) throw new UsageError("name the source with --source HOST:PORT, --source-profile or --source-config")
    const { isOttla } = await admin.capabilities()
    const mode = flags.mode ?? (isOttla ? "exact" : "translated")
    if (mode === "exact" && !isOttla) throw new CommandError("only Ottla stores exact copies: use --mode translated")
    const other = (await allMirrors(session).catch(() => [])).find((each) => each.name === name && each.mode !== mode)
    if (other !== undefined) throw new CommandError(`the mirror ${name} exists already, in the mode ${other.mode}`)
    if (flags.check) await checkSource(session, settings)
    await mirrorsOf(session, mode).create({ name, settings })
    const secrets = Object.entries({ "--source-config": flags.sourceConfig, "--source-profile": flags.sourceProfile })
    const run = mirrorCommand(
      flags,
      "run",
      name,
      ...secrets.flatMap(([option, value]) => (value ? [option, value] : [])),
    )
    const done = [
      `mirror ${name} (${mode}) of ${source} was created`,
      ...(mode === "translated" ? [`Keep this running: ${run}`] : []),
      `To copy topics: ${mirrorCommand(flags, "start", name)}`,
    ].join("\n")
    return printChanges(io, [{ name, done, data: { mode, source } }], flags.output)
  })

export const alter = (io: Io, flags: AlterFlags, name: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const given = sourceProperties(io, flags)
    // With a protocol, the options describe the whole connection. Without one, they change single settings.
    const isConnection = given.has("security.protocol")
    const set = isConnection ? await portableSettings(session.env, given) : Object.fromEntries(given)
    if (given.size === 0 && flags.unset === undefined) throw new UsageError("give --set, --unset or another source")
    const mirrors = await mirrorsWith(session, name)
    const mirror = await mirrors.describe(name)
    const { source, settings } = mirror
    const before = isConnection ? Object.keys(settings).filter(isSecuritySetting) : []
    // Stored secrets cannot be read, so a new address alone is checked only for a source without security.
    const isPlain = (settings["security.protocol"] ?? "PLAINTEXT") === "PLAINTEXT"
    if (flags.check && (isConnection || (isPlain && given.has("bootstrap.servers"))))
      await checkSource(session, { "bootstrap.servers": source, ...set }, mirror)
    const removed = [...before, ...(flags.unset ?? [])].map((key) => [key, null])
    await mirrors.alter(name, { ...Object.fromEntries(removed), ...set })
    return printChanges(io, [{ name, done: `mirror ${name} was changed` }], flags.output)
  })

export const remove = (io: Io, flags: ShowFlags, name: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    await (await mirrorsWith(session, name)).delete(name)
    return printChanges(io, [{ name, done: `mirror ${name} was deleted; its topics stay` }], flags.output)
  })
