/** Refuses unsafe listeners before the start, and converts errors of a start to messages with a remedy. */
import { InvariantError } from "../../core/base/assert.js"
import { MalformedError } from "../../core/base/reader.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import { DiskError, NetworkError } from "../../core/env/env.js"
import { PeerError } from "../../core/net/peer.js"
import { MetadataLogError } from "../../broker/raft/metadata-log.js"
import { DirectoryError } from "../../broker/storage/directory/directory-identity.js"
import { RegistrationRefused } from "./broker-lifecycle.js"
import { FormationRefused } from "./formation/cluster-formation.js"
import { isLoopbackHost } from "../../core/config/http-listeners.js"
import type { ListenerSecurity } from "../../core/config/security.js"
import { anonymous } from "../../core/security/identity.js"
import { SecuritySettingError } from "../../core/security/settings.js"

/** The node cannot start, and the message has the remedy. */
export class StartError extends Error {
  override name = "StartError"
}

/**
 * Refuses unsafe listeners that other machines can reach, also for controllers. Returns a warning for each one that the
 * settings allow. Errors: StartError.
 */
export function checkListeners(config: ServerConfig, { insecure }: { readonly insecure: boolean }): string[] {
  const isAllowed = config.bool("ottla.insecure.listeners.enable")
  return config.listeners.listeners.flatMap(({ name, host }) => {
    const danger = insecure || isLoopbackHost(host) ? undefined : dangerOf(config, config.security.listeners.get(name)!)
    if (danger === undefined) return []
    const problem = `listeners: ${name}://${host} can be reached from other machines, and ${danger}`
    if (isAllowed) return [problem]
    throw new StartError(
      `${problem}. Listen on 127.0.0.1, or add --insecure; \`ottla security init\` writes secure settings`,
    )
  })
}

function dangerOf(
  { security }: ServerConfig,
  { protocol, mechanisms, authenticates }: ListenerSecurity,
): string | undefined {
  if (protocol === "PLAINTEXT") return "PLAINTEXT has no authentication"
  const readable = mechanisms.find((mechanism) => !mechanism.startsWith("SCRAM"))
  if (protocol === "SASL_PLAINTEXT" && readable !== undefined)
    return `${readable} without TLS shows credentials to the network`
  const { isEnforced, superUsers, allowsWithoutAcl } = security.policy
  if (authenticates || (isEnforced && !allowsWithoutAcl && !superUsers.has(anonymous))) return undefined
  return "without ssl.client.auth=required its anonymous clients need no permission"
}

/** Returns a StartError if the user can correct the problem. */
export function startError(error: unknown): unknown {
  if (error instanceof StartError) return error
  if (error instanceof DiskError && error.code === "EWOULDBLOCK") {
    return new StartError(
      `${error.path} is in use by another process: stop the broker that uses this directory, or set log.dirs to another one`,
    )
  }
  if (error instanceof DiskError && error.operation === "makeDirectory") {
    return new StartError(
      `the directory ${error.path} cannot be created: ${error.code}. Correct log.dirs, or create it for the user that runs this node`,
    )
  }
  if (error instanceof DirectoryError || error instanceof MetadataLogError || error instanceof DiskError)
    return new StartError(error.message)
  if (error instanceof RegistrationRefused || error instanceof FormationRefused) return new StartError(error.message)
  if (error instanceof PeerError)
    return new StartError(
      `no controller could be reached: ${error.message}. Start the nodes of controller.quorum.voters`,
    )
  if (error instanceof MalformedError)
    return new StartError(`the metadata log contains a record that this version cannot read: ${error.message}`)
  if (error instanceof NetworkError) return new StartError(`listeners: ${error.message}`)
  if (error instanceof InvariantError || error instanceof SecuritySettingError) return new StartError(error.message)
  return error
}
