/** Decides from flags, environment variables and profiles which cluster a command connects to, and how. */
import { defaultBootstrap } from "../default-addresses.js"
import type { ClientOptions } from "../../../client/options/options.js"
import { connectionSecurity } from "../../../client/options/security-options.js"
import type { Env } from "../../../core/env/env.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import { UsageError } from "../errors.js"
import type { Io } from "../io.js"
import { type ClientProperties, clientOptionsOf, propertiesFile, withProvided } from "./client-properties.js"
import { defaultProfile, readProfile } from "./profiles.js"
import { securityOptionsOf } from "./security-properties.js"

export interface ConnectionFlags {
  readonly bootstrapServer?: string
  readonly commandConfig?: string
  readonly profile?: string
}

export interface ConnectionChoice extends ConnectionFlags {
  /** Replaces the file and the profiles. Kafka's tools have their own options for properties. */
  readonly properties?: ClientProperties
}

export const bootstrapOf = (properties: ClientProperties): string | undefined =>
  (properties.get("bootstrap.servers") ?? properties.get("metadata.broker.list"))?.trim() || undefined

const addressesOf = (list = ""): string[] => list.split(",").map((address) => address.trim())

/** Errors: CommandError. */
export function chosenProperties(
  io: Io,
  { bootstrapServer, commandConfig, profile, properties }: ConnectionChoice,
): ClientProperties {
  if (properties !== undefined) return properties
  if (commandConfig !== undefined && profile !== undefined)
    throw new UsageError("use either --command-config or --profile")
  if (commandConfig !== undefined) return withProvided(io, propertiesFile(commandConfig))
  const named = profile ?? io.env.OTTLA_PROFILE
  if (named === "") return new Map()
  if (named !== undefined) return withProvided(io, readProfile(io, named))
  const name = defaultProfile(io)
  if (name === undefined) return new Map()
  // The password of the default profile must not be sent to another cluster.
  const found = readProfile(io, name)
  const given = bootstrapServer ?? io.env.OTTLA_BOOTSTRAP
  const own = addressesOf(bootstrapOf(withProvided(io, found, (property) => property === "bootstrap.servers")))
  return !given || addressesOf(given).every((address) => own.includes(address)) ? withProvided(io, found) : new Map()
}

/** Returns the options for a client. Errors: CommandError. */
export async function clientOptionsFor(
  io: Io,
  env: Env,
  flags: ConnectionChoice,
): Promise<ClientOptions & { readonly bootstrap: string }> {
  const properties = chosenProperties(io, flags)
  return {
    ...clientOptionsOf(properties),
    ...(await securityOptionsOf(env, properties)),
    bootstrap: flags.bootstrapServer ?? bootstrapOf(properties) ?? (io.env.OTTLA_BOOTSTRAP || defaultBootstrap),
  }
}

export interface ClusterConnection {
  /** Addresses, separated by commas. */
  readonly bootstrap: string
  readonly security: ConnectionSecurity
  /** The brokers may identify the connection by this certificate. */
  readonly hasCertificate: boolean
}

/** For commands that open connections themselves. Errors: CommandError. */
export async function connectionOf(io: Io, env: Env, flags: ConnectionChoice): Promise<ClusterConnection> {
  const { bootstrap, tls, sasl } = await clientOptionsFor(io, env, flags)
  const hasCertificate = typeof tls === "object" && tls.cert !== undefined
  return { bootstrap, security: connectionSecurity(env, { tls, sasl }), hasCertificate }
}
