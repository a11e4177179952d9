/**
 * Creates the gateway and its listener function. `http-gateway.ts` loads this file after the start, because its modules
 * would delay the start.
 */
import type { Env } from "../env/env.js"
import { Gateway, type GatewayOptions } from "../gateway/gateway.js"
import { httpListener } from "../http/sockets/listener.js"
import type { HttpListenerFunction } from "../http/sockets/server.js"

export interface LoadedGateway {
  readonly listener: HttpListenerFunction
  close(): Promise<void>
}

export function loadGateway(env: Env, options: GatewayOptions): LoadedGateway {
  const gateway = new Gateway(env, options)
  return { listener: httpListener(gateway), close: () => gateway.close() }
}
