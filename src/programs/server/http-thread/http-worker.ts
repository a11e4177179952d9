/** Runs the HTTP API, the schema registry and the console of a server in their thread. `thread.ts` starts it. */
import { parentPort, workerData } from "node:worker_threads"
import { loadServerConfig } from "../../../core/config/server-config.js"
import type { Env } from "../../../core/env/env.js"
import { createNodeEnv } from "../../../core/env/node/index.js"
import { gatewaySettings } from "../../../services/gateway/gateway-settings.js"
import { loadGateway } from "../../../services/gateway/load-gateway.js"
import { RelayReceiver } from "../../../core/http/sockets/relay/receiver.js"
import { addressesOf } from "../broker-addresses.js"
import { resultOf } from "../forwarded-calls.js"
import { optionsOfNode } from "../query-service/service-options.js"
import { version } from "../../command/version.js"
import { taskAccess } from "./task-access.js"
import type { FromHttpWorker, HttpTask, ToHttpWorker } from "./thread.js"
import { reachingOwn } from "../own-addresses.js"

/** Time limit for the last bytes of responses when the gateway has closed. */
const lastWritesMsMax = 100

const send = (message: FromHttpWorker, moved: ArrayBuffer[] = []): void => parentPort!.postMessage(message, moved)

/** It has the clock of the main thread, from which the times of the charts come. */
function envOf({ log, clockOriginMs }: HttpTask): Env {
  const { clock, ...env } = createNodeEnv(log)
  const behindMs = Number(process.hrtime.bigint()) / 1e6 - clockOriginMs - clock.monotonicMs()
  return { ...env, clock: { ...clock, monotonicMs: () => clock.monotonicMs() + behindMs } }
}

async function run(task: HttpTask): Promise<void> {
  const { endpoints, history } = task
  let { changed } = task
  const env = reachingOwn(envOf(task), task.ownAddresses)
  const config = loadServerConfig(task.settings).config!
  const settings = gatewaySettings(config)
  const presentTask = (): HttpTask => ({ ...task, changed })
  const gateway = loadGateway(env, {
    ...settings,
    bodyBytesInAllMax: task.bodyBytesInAllMax,
    version,
    brokerIds: task.brokerIds,
    // Only this listener of the other brokers is sure to be reachable.
    bootstrap: addressesOf(endpoints, config.listeners.interBrokerListenerName),
    access: await taskAccess(env, config, presentTask),
    console: settings.console && {
      ...settings.console,
      recordsFromStart: true,
      history,
      bootstrap: addressesOf(endpoints),
    },
    queries: optionsOfNode(config, presentTask),
    probes: { readiness: () => [{ name: "path", isOk: false, detail: "only /readyz has the state of the broker" }] },
  })
  const requests = new RelayReceiver(gateway.listener, (messages, moved) => send({ kind: "relay", messages }, moved))
  const stop = async (): Promise<void> => {
    await gateway.close()
    await requests.finish(lastWritesMsMax)
    process.exit(0)
  }
  parentPort!.on("message", (message: ToHttpWorker) => {
    if (message.kind === "relay") requests.receive(message.messages)
    else if (message.kind === "forwarded") void resultOf(gateway.answerForwarded, message).then(send)
    else if (message.kind === "settings") changed = message.changed
    else if (message.kind === "usage") send({ kind: "usage", usage: gateway.usage() })
    else if (message.kind === "queries") gateway.resumeQueries()
    else void stop()
  })
}

await run(workerData as HttpTask)
