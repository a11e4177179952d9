/** Opens the HTTP listeners of a server before its node starts, so that probes get responses from the first moment. */
import { type HttpListener, isLoopbackHost } from "../../core/config/http-listeners.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import type { Env } from "../../core/env/env.js"
import { type HttpListenerFunction, refuseForNow, whenLoaded } from "../../core/http/sockets/server.js"
import { InternalErrors } from "../../core/observe/internal-errors.js"
import { HttpGateway, type HttpSettings, HttpStartError, httpSettings } from "./http-gateway.js"
import type { Probed } from "./probes.js"

/** Above it, a connection gets one response. */
const monitoringConnectionsMax = 16

/** Errors: HttpStartError. */
export async function openServerSockets(
  env: Env,
  config: ServerConfig,
  { insecure, connectionsMax }: { readonly insecure: boolean; readonly connectionsMax: number },
  probed: Probed,
): Promise<{ readonly api: HttpGateway; readonly monitoring: HttpGateway }> {
  const probes =
    (listeners: readonly HttpListener[], isSecret: boolean, others?: HttpListenerFunction): HttpListenerFunction =>
    (incoming, outgoing) => {
      const isOnLoopback = listeners.every(({ host }) => isLoopbackHost(host))
      const rules = { isOnLoopback, isSecret, allowed: config.httpAllowed }
      const loading = import("./probes.js").then(({ probeListener }) => ({
        listener: probeListener(probed, rules, others),
      }))
      return whenLoaded(loading)(incoming, outgoing)
    }
  const internalErrors = new InternalErrors(env)
  const settings: HttpSettings = { ...httpSettings(config, insecure), connectionsMax, internalErrors }
  const { monitoringListeners, httpListeners, security } = config
  // A listener with only probes takes no passwords and changes nothing.
  const onlyProbes: HttpSettings = { ...settings, insecure: true, areSet: true }
  const monitoring = await HttpGateway.listen(
    env,
    {
      ...onlyProbes,
      setting: "ottla.monitoring.listeners",
      listeners: monitoringListeners,
      connectionsMax: monitoringConnectionsMax,
    },
    probes(monitoringListeners, false),
  )
  const isSecret =
    Boolean(config.string("ottla.console.password")) ||
    security.policy.isConfigured ||
    [...security.listeners.values()].some(({ protocol }) => protocol !== "PLAINTEXT")
  if (config.isBroker) {
    const first = probes(httpListeners, isSecret, refuseForNow(config.httpAllowed))
    return { monitoring, api: await HttpGateway.listen(env, settings, first) }
  }
  // A broker on the same machine needs the default port, and a controller may have the same file as the brokers.
  const listeners = settings.areSet ? httpListeners : []
  const api = await HttpGateway.listen(env, { ...onlyProbes, listeners }, probes(listeners, isSecret)).catch(
    (error: unknown) => {
      if (!(error instanceof HttpStartError)) throw error
      env.log.log("warn", `this controller serves no probes there: ${error.message}`)
      return HttpGateway.listen(env, { ...onlyProbes, listeners: [] })
    },
  )
  return { monitoring, api }
}
