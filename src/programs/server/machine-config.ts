/**
 * Several brokers on one machine, as threads of one process: decides how many run, and derives the settings of each
 * from those of the machine.
 *
 * The first broker has the node id, ports and directories of the machine's settings, and only it may be a controller.
 * All have the same `ottla.machine.id`, so that two replicas of a partition are never on one machine. Every broker that
 * has partitions on the machine must run. So `--brokers auto` can start more brokers than there are cores, and a given
 * number that is too small is an error.
 */
import type { ListenerEndpoint } from "../../core/config/listeners.js"
import { cordonedDirectories, cordonSetting } from "../../core/config/cordoned-directories.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import { hasPartitions } from "../node/log-directories.js"
import { StartError } from "../node/start-checks.js"
import { DiskError, type Env } from "../../core/env/env.js"
import { lockDirectory } from "../../broker/storage/directory/directory-identity.js"
import { belongsTo, directoriesOf, warnOfOutside } from "./machine-directories.js"
import { brokerIdStride, brokerPortStride, brokersSetting, defaultMachineId } from "../../core/config/node-brokers.js"

/** More threads do not increase the throughput. */
export const brokersPerMachineMax = 64
/** Port of the controller if the settings do not name one. */
const ownControllerPort = 9093

/**
 * The number of brokers to start: the given number, or one per core for `auto`, and at least as many as have partitions
 * on this machine.
 *
 * Errors: StartError if the given number is too small, because partitions would be offline.
 */
export async function brokersToRun(
  env: Env,
  config: ServerConfig,
  asked: number | "auto",
  cores: number,
): Promise<number> {
  const count = Math.min(asked === "auto" ? cores : asked, brokersPerMachineMax)
  const left: { readonly id: number; readonly path: string }[] = []
  for (const { nodeId: id, logDirs } of await furtherBrokers(env, config, count))
    for (const path of logDirs) if (await hasStoppedBroker(env, path, id)) left.push({ id, path })
  const last = left.at(-1)
  if (last === undefined) return count
  const needed = (last.id - config.nodeId) / brokerIdStride + 1
  if (asked === "auto") return needed
  const [paths, ids] = [left.map(({ path }) => path), [...new Set(left.map(({ id }) => id))]]
  throw new StartError(
    `${paths.join(", ")} ${paths.length === 1 ? "has" : "have"} partitions of broker ${ids.join(", ")}, which would not run: start with --brokers ${needed}; in a file, that is ${brokersSetting}=${needed}. To run fewer brokers, first move the partitions away: ${ids.map((id) => `ottla cluster drain ${id}`).join(" && ")}`,
  )
}

/** Whether the directory belongs to a broker with partitions that does not run as another process. */
async function hasStoppedBroker(env: Env, path: string, id: number): Promise<boolean> {
  if (!(await belongsTo(env, path, id)) || !(await hasPartitions(env, path))) return false
  try {
    await (await lockDirectory(env, path)).release()
    return true
  } catch (error) {
    if (error instanceof DiskError && error.code === "EWOULDBLOCK") return false
    throw error
  }
}

/** The brokers of this machine that have directories, without the first `skipped` ones. */
export async function furtherBrokers(
  env: Env,
  config: ServerConfig,
  skipped = 1,
): Promise<{ nodeId: number; logDirs: string[] }[]> {
  const found = Array.from({ length: brokersPerMachineMax - skipped }, async (_, index) => {
    const nodeId = config.nodeId + (skipped + index) * brokerIdStride
    const logDirs = await directoriesOf(env, config, nodeId)
    for (const path of logDirs) if (await belongsTo(env, path, nodeId)) return [{ nodeId, logDirs }]
    return []
  })
  return (await Promise.all(found)).flat()
}

export type Overrides = Readonly<Record<string, string>>

/** Where the other brokers of the machine reach its controller. */
function addressOf(listener: ListenerEndpoint | undefined): string {
  const { host = "", port = ownControllerPort } = listener ?? {}
  const reachable = ["", "0.0.0.0", "::"].includes(host) ? "127.0.0.1" : host
  return `${reachable.includes(":") ? `[${reachable}]` : reachable}:${port}`
}

/** The settings that differ from those of the machine, for each broker. */
export async function brokersOfMachine(env: Env, config: ServerConfig, count: number): Promise<Overrides[]> {
  const { nodeId, listeners, quorum } = config
  const isAlone = quorum.voters.length === 0 && quorum.bootstrapServers.length === 0
  const controllerName = listeners.controllerListenerNames[0] ?? "CONTROLLER"
  const controller = listeners.listeners.find(({ name }) => name === controllerName)
  if (isAlone && config.security.isSecured)
    throw new StartError(
      "ottla.node.brokers (--brokers): the brokers of a secured machine must authenticate with its controller; set controller.quorum.voters and a controller listener, as `ottla security init` does",
    )
  const voters = isAlone
    ? { "controller.quorum.voters": `${nodeId}@${addressOf(controller)}` }
    : ({} as Record<string, string>)
  const machine = { ...voters, "ottla.machine.id": config.string("ottla.machine.id") ?? defaultMachineId(nodeId) }
  const own = listeners.listeners
  const first: Overrides = {
    ...machine,
    ...(isAlone &&
      controller === undefined && {
        listeners: [...own.map(endpointText), `${controllerName}://127.0.0.1:${ownControllerPort}`].join(","),
      }),
  }
  const clientListeners = own.filter(({ name }) => !listeners.controllerListenerNames.includes(name))
  const cordoned = cordonedDirectories(config.values.get(cordonSetting) ?? "", config.logDirs)
  const others = Array.from({ length: count - 1 }, async (_, index): Promise<Overrides> => {
    const id = nodeId + (index + 1) * brokerIdStride
    const logDirs = await directoriesOf(env, config, id)
    warnOfOutside(env, config, id, logDirs)
    const shifted = (endpoints: readonly ListenerEndpoint[]) =>
      endpoints
        .map((endpoint) =>
          endpointText({ ...endpoint, port: endpoint.port && endpoint.port + (index + 1) * brokerPortStride }),
        )
        .join(",")
    return {
      ...machine,
      "process.roles": "broker",
      "node.id": String(id),
      ...(config.values.has("broker.id") && { "broker.id": String(id) }),
      listeners: shifted(clientListeners),
      ...(config.values.has("advertised.listeners") && { "advertised.listeners": shifted(listeners.advertised) }),
      // This is the directory of the first broker. The others have the metadata log in their log directories.
      ...(config.values.has("metadata.log.dir") && { "metadata.log.dir": "" }),
      "log.dirs": logDirs.join(","),
      ...(cordoned.length > 0 && {
        [cordonSetting]: logDirs.filter((_, at) => cordoned.includes(config.logDirs[at]!)).join(","),
      }),
    }
  })
  return [first, ...(await Promise.all(others))]
}

const endpointText = ({ name, host, port }: ListenerEndpoint): string =>
  `${name}://${host.includes(":") ? `[${host}]` : host}:${port}`
