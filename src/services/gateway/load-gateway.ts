/**
 * Creates the gateway and its listener function. Server and test broker load this file only when they need it, because
 * its modules would delay the start.
 */
import type { Env } from "../../core/env/env.js"
import { Gateway, type GatewayOptions } from "./gateway.js"
import { httpListener } from "../../core/http/sockets/listener.js"
import type { HttpListenerFunction } from "../../core/http/sockets/server.js"
import type { GatewayUsage } from "./usage.js"

export interface LoadedGateway {
  readonly listener: HttpListenerFunction
  readonly answerForwarded: Gateway["answerForwarded"]
  usage(): GatewayUsage
  resumeQueries(): void
  close(): Promise<void>
}

export function loadGateway(env: Env, options: GatewayOptions): LoadedGateway {
  const gateway = new Gateway(env, options)
  return {
    listener: httpListener(gateway),
    answerForwarded: gateway.answerForwarded,
    usage: () => gateway.usage(),
    resumeQueries: () => gateway.resumeQueries(),
    close: () => gateway.close(),
  }
}
