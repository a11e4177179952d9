/**
 * Serves the HTTP API of a test broker on ports of this machine.
 *
 * The gateway is a client of the brokers in memory. So faults apply to its requests, and it keeps running when brokers
 * are killed. `create-broker.ts` loads this file only on request, because its modules would delay the start.
 */
import type { HttpListener } from "../../core/config/http-listeners.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import { loadConsoleCode } from "../../services/console/mount.js"
import { NetworkError } from "../../core/env/env.js"
import { type BrokerPath, type GatewayAccess, mechanismOrder } from "../../services/gateway/callers/access.js"
import { gatewaySettings } from "../../services/gateway/gateway-settings.js"
import type { ProbeSource } from "../../services/gateway/gateway.js"
import { loadGateway } from "../../services/gateway/load-gateway.js"
import { version } from "../../services/gateway/version.js"
import { HttpServer } from "../../core/http/sockets/server.js"
import { loadRegistryCode } from "../../services/registry/mount.js"
import { InternalErrors } from "../../core/observe/internal-errors.js"
import type { HttpApi } from "./broker.js"
import { configOf, type TestCluster } from "./cluster.js"
import { gatewayPauseMsMax } from "./short-pauses.js"

/** Errors: NetworkError for a port that is in use. */
export async function serveHttp(cluster: TestCluster, hasUsers: boolean): Promise<HttpApi> {
  // A manual clock does not wait for an import.
  await Promise.all([loadRegistryCode(), loadConsoleCode()])
  const config = configOf(cluster.member(1).settings)
  const settings = gatewaySettings(config)
  const env = cluster.envOf("clients", gatewayPauseMsMax)
  const server = new HttpServer(new InternalErrors(env))
  const opened: HttpListener[] = []
  try {
    for (const listener of config.httpListeners) opened.push(await server.listen(listener, settings.bodyBytesMax))
  } catch (error) {
    server.close()
    const { code = "EINVAL", message } = error as NodeJS.ErrnoException
    throw new NetworkError(code, `the HTTP API cannot listen: ${message}; write http: true for a free port`)
  }
  const bootstrap = cluster.bootstrap.split(",")
  const own = { bootstrap: cluster.internalBootstrap.split(","), security: undefined }
  const gateway = keepingGlobals(() =>
    loadGateway(env, {
      ...settings,
      bootstrap,
      version,
      access: hasUsers ? { ...accessOf(config, bootstrap), own } : undefined,
      probes: probesOf(cluster),
    }),
  )
  server.handle(gateway.listener)
  const { host, port } = opened[0]!
  return {
    url: `http://${host.includes(":") ? `[${host}]` : host}:${port}`,
    finish: () => {
      server.stopAccepting()
      return gateway.close()
    },
    close: () => server.close(),
  }
}

/** The listener replaces `Request` and `Response` by faster classes. The code under test must keep the originals. */
function keepingGlobals<T>(create: () => T): T {
  const originals = { Request: { value: Request }, Response: { value: Response } }
  try {
    return create()
  } finally {
    Object.defineProperties(globalThis, originals)
  }
}

/** Each caller logs in at the listener of clients. */
function accessOf(config: ServerConfig, bootstrap: readonly string[]): GatewayAccess {
  const path: BrokerPath = { bootstrap, securityFor: (_, login) => ({ login }) }
  const enabled = config.list("sasl.enabled.mechanisms")
  return {
    methods: mechanismOrder.filter((name) => enabled.includes(name)).map((mechanism) => ({ mechanism, path })),
    anonymous: undefined,
    isInsecure: false,
  }
}

const probesOf = ({ members }: TestCluster): ProbeSource => ({
  samples: async () => (await Promise.all(members.map(({ node }) => node?.metrics() ?? []))).flat(),
  readiness: () =>
    members.flatMap(
      ({ id, node }) => node?.readiness() ?? [{ name: "started", isOk: false, detail: `node ${id} is not running` }],
    ),
})
