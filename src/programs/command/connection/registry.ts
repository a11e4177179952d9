/** Decides from flags, environment variables and profiles which schema registry a command uses, and its login. */
import { defaultRegistry } from "../default-addresses.js"
import { SchemaRegistryError } from "../../../client/schema-errors.js"
import { RegistryClient } from "../../../client/schema/registry-client.js"
import {
  type RegistryOptions,
  type RegistryTransport,
  registryAddresses,
  webTransport,
} from "../../../client/schema/transport.js"
import type { Env } from "../../../core/env/env.js"
import { InvalidSchemaError } from "../../../core/schema/format.js"
import { type ConnectionFlags, chosenProperties } from "./connection.js"
import { httpLoginOf, securityOptionsOf } from "./security-properties.js"
import { CommandError, UsageError } from "../errors.js"
import type { Io } from "../io.js"
import type { ClientProperties } from "./client-properties.js"
import { commandEnv, runToExitCode } from "../session.js"

export interface RegistryFlags extends Omit<ConnectionFlags, "bootstrapServer"> {
  readonly registry?: string
}

export const registryProperty = "schema.registry.url"
const ownPrefix = "schema.registry."

const basesOf = (url: string): string[] => registryAddresses(url).map(({ base }) => base)

interface Choice {
  /** Undefined: the default. */
  readonly url: string | undefined
  readonly properties: ClientProperties
  /** The user has named this address for the credentials of the properties. */
  readonly isTrusted: boolean
}

export function chosenRegistry(io: Io, flags: RegistryFlags): Choice {
  const properties = chosenProperties(io, flags)
  const own = properties.get(registryProperty)?.trim() || undefined
  const variable = io.env.OTTLA_REGISTRY || undefined
  const isInFlags = (flags.commandConfig ?? flags.profile) !== undefined
  const isDefaultProfile = !isInFlags && io.env.OTTLA_PROFILE === undefined
  const url = flags.registry ?? (isDefaultProfile ? (variable ?? own) : (own ?? variable))
  const isOwn = own !== undefined && basesOf(url!).every((base) => basesOf(own).includes(base))
  return { url, properties, isTrusted: isOwn || (isInFlags && flags.registry !== undefined) }
}

/** Confluent's properties for the registry have priority over those for the brokers. */
export async function securityOf(env: Env, properties: ClientProperties): Promise<Omit<RegistryOptions, "url">> {
  const own = new Map(
    [...properties].flatMap(([name, value]) =>
      name.startsWith(ownPrefix) ? [[name.slice(ownPrefix.length), value] as const] : [],
    ),
  )
  const hasOwnTls = [...own.keys()].some((name) => name.startsWith("ssl."))
  const { tls } = await securityOptionsOf(env, hasOwnTls ? own.set("security.protocol", "SSL") : properties)
  const trust = typeof tls === "object" ? { tls } : {}
  const user = (own.get("basic.auth.user.info") ?? properties.get("basic.auth.user.info"))?.trim()
  if (!user) return { ...trust, ...httpLoginOf(env, properties) }
  const colon = user.indexOf(":")
  if (colon < 0) throw new UsageError("basic.auth.user.info: write it as user:password")
  return { ...trust, username: user.slice(0, colon), password: user.slice(colon + 1) }
}

export const passwordAdvice = "For the password of a console, write the address as http://any:PASSWORD@host:8082"
const loginAdvice = `Credentials are sent only to the ${registryProperty} of a profile or of --command-config, or to --registry together with --profile or --command-config. ${passwordAdvice}`

type Limits = Pick<RegistryOptions, "timeout" | "retries">

/** Errors: CommandError, ConfigError. */
export const registryFor = async (io: Io, env: Env, flags: RegistryFlags, limits?: Limits): Promise<RegistryClient> =>
  new RegistryClient(await transportFor(io, env, flags, limits))

/** Errors: as `registryFor`. */
export async function transportFor(
  io: Io,
  env: Env,
  flags: RegistryFlags,
  limits: Limits = {},
): Promise<RegistryTransport> {
  const { url = defaultRegistry, properties, isTrusted } = chosenRegistry(io, flags)
  const security = isTrusted ? await securityOf(env, properties) : {}
  const hasOwnLogin = registryAddresses(url).some(({ authorization }) => authorization !== undefined)
  const transport = webTransport(env, { url, ...limits, ...(hasOwnLogin ? { tls: security.tls } : security) })
  return async (method, path, body) => {
    const response = await transport(method, path, body)
    if (response.status !== 401 || isTrusted || hasOwnLogin) return response
    throw new SchemaRegistryError(
      `the schema registry at ${basesOf(url).join(", ")} needs a login. ${loginAdvice}`,
      401,
    )
  }
}

/** Like `runSession`, for a command that needs only the registry. */
export const withRegistry = (
  io: Io,
  flags: RegistryFlags,
  command: (registry: RegistryClient) => Promise<number | undefined>,
): Promise<number> => runToExitCode(io, async () => command(await registryFor(io, commandEnv(io), flags)))

/** `what` names the schema that `work` parses. Errors: CommandError in place of InvalidSchemaError. */
export async function parsing<T>(what: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    throw error instanceof InvalidSchemaError ? new CommandError(`${what}: ${error.message}`) : error
  }
}
