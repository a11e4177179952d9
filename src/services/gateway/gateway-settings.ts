/** Turns the settings of a node into options of the gateway, for a server and for the test broker. */
import { isLoopbackHost } from "../../core/config/http-listeners.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import type { GatewayOptions } from "./gateway.js"

export type GatewaySettings = Required<
  Pick<GatewayOptions, "isOnLoopback" | "allowed" | "bodyBytesMax" | "schemasTopic" | "console" | "password">
>

export function gatewaySettings(config: ServerConfig): GatewaySettings {
  const isReadOnly = config.bool("ottla.console.read.only")
  const text = config.string("ottla.console.password")
  return {
    isOnLoopback: config.httpListeners.every(({ host }) => isLoopbackHost(host)),
    allowed: config.httpAllowed,
    bodyBytesMax: config.int("ottla.http.body.bytes.max"),
    schemasTopic: config.string("ottla.registry.topic") ?? undefined,
    console: config.bool("ottla.console.enable") ? { isReadOnly } : undefined,
    password: text ? { text, isReadOnly } : undefined,
  }
}
