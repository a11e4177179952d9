/** Runs one query of the query service in its own process. `processes.ts` starts it. */
import { join } from "node:path"
import { thrownText } from "../../../client/thrown-text.js"
import { loadServerConfig } from "../../../core/config/server-config.js"
import type { Env } from "../../../core/env/env.js"
import type { LevelMemory } from "../../../core/env/log-levels.js"
import { createNodeEnv } from "../../../core/env/node/index.js"
import { loadLmdb } from "../../../core/env/node/lmdb.js"
import { ownAccess } from "../../../services/gateway/callers/access.js"
import type { ServiceLogin } from "../../../services/query/service/options.js"
import { runQuery } from "../../../services/query/service/run-query.js"
import { StreamsError } from "../../../streams/errors.js"
import { outliveReaders } from "../../command/broken-pipe.js"
import { addressesOf } from "../broker-addresses.js"
import { gatewayAccess } from "../gateway-access.js"
import { taskAccess } from "../http-thread/task-access.js"
import { reachingOwn } from "../own-addresses.js"
import type { FromQuery, QueryTask, ToQuery } from "./processes.js"
import { usableDirectory } from "./state-directory.js"

const stopping = new AbortController()
let logLevel: LevelMemory | undefined
const send = (message: FromQuery, sent: () => void = () => {}): void => void process.send!(message, undefined, {}, sent)

async function loginOf(env: Env, source: QueryTask["access"]): Promise<ServiceLogin> {
  if ("flags" in source) {
    const { access, bootstrap } = await gatewayAccess(env, source.flags, true)
    return ownAccess(access, bootstrap)!
  }
  const { settings, endpoints } = source.node
  const config = loadServerConfig(settings).config!
  const access = await taskAccess(env, config, () => source.node)
  return ownAccess(access, addressesOf(endpoints, config.listeners.interBrokerListenerName))!
}

async function run(task: QueryTask): Promise<void> {
  const { stored, access, state = "memory", deadLetterTopic, schemasTopic } = task
  const env = reachingOwn(createNodeEnv(task.log), "node" in access ? access.node.ownAddresses : [])
  const directory = usableDirectory(task.directory, true)
  const streams = {
    state,
    stateMemoryBytes: task.memoryBytes,
    ...(directory !== undefined && { stateDir: join(directory, stored.query.applicationId) }),
    ...(deadLetterTopic !== undefined && { deadLetterTopic }),
  }
  const login = await loginOf(env, access)
  await runQuery(env, stored, { login, schemasTopic, streams, loadLmdb, signal: stopping.signal, onReport: send })
}

function reasonOf(error: unknown, { memoryBytes, access }: QueryTask): string {
  if (!(error instanceof StreamsError) || error.code !== "STATE_TOO_LARGE") return thrownText(error)
  const remedy = "node" in access ? "ottla.query.memory.bytes" : "--query-memory, or use --state disk"
  return `its state needs more than ${memoryBytes} bytes. Raise ${remedy}`
}

outliveReaders()
// A terminal sends its signal to all processes. The service decides when this one stops.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => {})
// Without the service, nothing checks the rights of the author.
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"))
if (!process.connected) process.exit(1)
process.on("message", (message: ToQuery) => {
  if (message === "stop") return stopping.abort()
  if ("logLevel" in message) return logLevel?.set(message.logLevel)
  if (typeof message.log.level === "object") logLevel = message.log.level
  run(message).then(
    () => process.exit(0),
    (error: unknown) => send({ error: reasonOf(error, message) }, () => process.exit(1)),
  )
})
