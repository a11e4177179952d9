/** Reads the TLS settings for an identity provider. As in Kafka, they are the `ssl.*` options of `sasl.jaas.config`. */
import type { Env, WebTls } from "../../env/env.js"
import { SecuritySettingError, type Settings } from "../settings.js"
import { parseJaas } from "./jaas.js"

/**
 * The result reads the files at each call, so they can be renewed. Undefined: the public authorities are trusted.
 * Errors of both: SecuritySettingError.
 */
export function providerTls({ disk }: Env, url: string, settings: Settings): (() => Promise<WebTls>) | undefined {
  const text = settings("sasl.jaas.config")
  if (!url.startsWith("https:") || !text?.includes("ssl.")) return undefined
  const { options } = parseJaas(text)
  if (![...options.keys()].some((name) => name.startsWith("ssl."))) return undefined
  return async () => {
    const { readTlsMaterial } = await import("../tls/material.js")
    return readTlsMaterial(disk, (name) => options.get(name)).catch((error: unknown) => {
      throw error instanceof SecuritySettingError
        ? new SecuritySettingError(`sasl.jaas.config: ${error.message}`)
        : error
    })
  }
}
