/** `kafka-metadata-quorum.sh`: describes the controller quorum, and adds and removes controllers. */
import { ownValue } from "../../../core/base/own-value.js"
import { BrokerError, type QuorumMember } from "../../../client/index.js"
import { formatProperties } from "../../../core/config/properties.js"
import { loadServerConfig } from "../../../core/config/server-config.js"
import { isSupported } from "../../../core/config/config-tables.js"
import { CommandError, exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import type { Session } from "../../command/session.js"
import { propertiesFile, withProvided } from "../../command/connection/client-properties.js"
import { numberOf, type Options, readOptions, required } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"

const spec = {
  status: "flag",
  replication: "flag",
  "human-readable": "flag",
  "controller-id": "value",
  "controller-directory-id": "value",
  "dry-run": "flag",
} as const
const short = {
  s: "status",
  r: "replication",
  re: "replication",
  hr: "human-readable",
  i: "controller-id",
  d: "controller-directory-id",
}

const actions: Readonly<Record<string, (session: Session, options: Options) => Promise<number | undefined>>> = {
  describe,
  "add-controller": addController,
  "remove-controller": removeController,
}

export async function metadataQuorum(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args, short)
  const run = ownValue(actions, options.operands[0] ?? "")
  if (run === undefined) throw new OptionError(`usage: kafka-metadata-quorum {${Object.keys(actions).join(",")}} ...`)
  const tried = async (session: Session) => {
    try {
      return await run(session, options)
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      io.stderr.write(`${exceptionText(error)}\n`)
      return exitCodes.failed
    }
  }
  // For add-controller, --command-config names the configuration of the new controller, not properties of this client.
  return withCluster(io, options, tried, options.operands[0] === "add-controller" ? new Map() : undefined)
}

async function describe(session: Session, options: Options): Promise<undefined> {
  if (options.has("status") === options.has("replication"))
    throw new OptionError("Only one of --status or --replication should be specified with describe sub-command")
  return options.has("status") ? status(session) : replication(session, options)
}

async function status({ admin, env, io }: Session): Promise<undefined> {
  const [{ clusterId }, quorum] = await Promise.all([admin.describeCluster(), admin.describeQuorum()])
  const { leaderId, leaderEpoch, highWatermark, voters, observers } = quorum
  const leader = voters.find(({ id }) => id === leaderId)
  const lags = voters.map(({ logEndOffset }) => (leader?.logEndOffset ?? logEndOffset) - logEndOffset)
  const behindMs = voters.map((each) => (each.id === leaderId ? 0 : env.clock.wallMs() - each.lastCaughtUpTimestamp))
  const rows = {
    ClusterId: clusterId,
    LeaderId: leaderId,
    LeaderEpoch: leaderEpoch,
    HighWatermark: highWatermark,
    MaxFollowerLag: lags.reduce((most, lag) => (lag > most ? lag : most), 0n),
    MaxFollowerLagTimeMs: lags.every((lag) => lag === 0n) ? 0 : Math.max(...behindMs),
    CurrentVoters: `[${voters.map(memberText).join(", ")}]`,
    CurrentObservers: `[${observers.map(memberText).join(", ")}]`,
  }
  for (const [name, value] of Object.entries(rows)) print(io, `${`${name}:`.padEnd(24)}${value}`)
  return undefined
}

const nowhere = "AAAAAAAAAAAAAAAAAAAAAA"

function memberText({ id, directoryId, endpoints }: QuorumMember): string {
  const places = endpoints.map(({ name, host, port }) => `"${name}://${host}:${port}"`)
  const directory = directoryId === nowhere ? "" : `, "directoryId": "${directoryId}"`
  return `{"id": ${id}${directory}${places.length === 0 ? "" : `, "endpoints": [${places.join(", ")}]`}}`
}

async function replication({ admin, env, io }: Session, options: Options): Promise<undefined> {
  const { leaderId, voters, observers } = await admin.describeQuorum()
  const end = voters.find(({ id }) => id === leaderId)?.logEndOffset ?? 0n
  const time = (ms: number) =>
    options.has("human-readable") && ms >= 0 ? `${Math.max(0, env.clock.wallMs() - ms)} ms ago` : String(ms)
  const rows = [...voters, ...observers].map((each, index) => [
    String(each.id),
    each.directoryId,
    String(each.logEndOffset),
    String(end - each.logEndOffset),
    time(each.lastFetchTimestamp),
    time(each.lastCaughtUpTimestamp),
    each.id === leaderId ? "Leader" : index < voters.length ? "Follower" : "Observer",
  ])
  const head = ["NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status"]
  const table = [head, ...rows]
  const widths = head.map((_, column) => Math.max(...table.map((cells) => cells[column]!.length)))
  for (const cells of table) print(io, cells.map((cell, column) => `${cell.padEnd(widths[column]!)}\t`).join(""))
  return undefined
}

/** Adds the controller whose configuration file --command-config names. This node must already be running. */
async function addController({ admin, io }: Session, options: Options): Promise<undefined> {
  const settings = withProvided(io, propertiesFile(required(options, "command-config")), isSupported)
  const { config, errors } = loadServerConfig({
    properties: formatProperties(Object.fromEntries(settings)),
    overrides: {},
  })
  if (config === undefined || errors.length > 0) throw new CommandError(errors.join("\n"))
  if (!config.isController) throw new OptionError("process.roles did not contain 'controller'")
  const { nodeId } = config
  const endpoint = config.listeners.advertisedControllers[0]
  if (endpoint === undefined)
    throw new OptionError("the file has no controller listener: set listeners and controller.listener.names")
  const { observers } = await admin.describeQuorum()
  const observer = observers.find(({ id }) => id === nodeId)
  if (observer === undefined)
    throw new CommandError(
      `node ${nodeId} does not fetch from the quorum yet: start it with controller.quorum.bootstrap.servers first`,
    )
  const { directoryId } = observer
  const { name, host, port } = endpoint
  const isDry = options.has("dry-run")
  if (!isDry) await admin.addVoter({ id: nodeId, directoryId, endpoint: { name, host, port } })
  print(
    io,
    `${isDry ? "DRY RUN of adding" : "Added"} controller ${nodeId} with directory id ${directoryId} and endpoints: ${name}://${host}:${port}`,
  )
  return undefined
}

async function removeController({ admin, io }: Session, options: Options): Promise<undefined> {
  const id = numberOf(options, "controller-id")
  if (id === undefined) throw new OptionError("argument --controller-id/-i is required")
  const directoryId = required(options, "controller-directory-id")
  if (!options.has("dry-run")) await admin.removeVoter({ id, directoryId })
  print(
    io,
    `${options.has("dry-run") ? "DRY RUN of removing " : "Removed "}KRaft controller ${id} with directory id ${directoryId}`,
  )
  return undefined
}
