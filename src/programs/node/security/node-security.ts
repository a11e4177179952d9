/**
 * Creates the security parts of a node from its settings: certificates, SASL mechanisms, the audit log, and the logins
 * to other nodes.
 *
 * They exist before the node has metadata, because new controllers authenticate each other while they form a cluster.
 */
import { X509Certificate } from "node:crypto"
import {
  Authenticator,
  type ListenerRules,
  type TlsListener,
} from "../../../broker/requests/authentication/authenticator.js"
import { FailedLogins } from "../../../broker/requests/authentication/failed-logins.js"
import type { SaslListener, SaslMechanism } from "../../../broker/requests/authentication/sasl-session.js"
import { ScramAccounts } from "../../../broker/requests/authentication/scram-accounts.js"
import { hasSasl, hasTls, type ListenerSecurity, listenerSetting } from "../../../core/config/security.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { TokenRules } from "../../../broker/controller/rules/delegation-tokens.js"
import type { Env } from "../../../core/env/env.js"
import type { WorkKind } from "../../../core/env/long-work.js"
import { configOverrides, emptyImage, type MetadataImage, resourceTypes } from "../../../broker/metadata/image.js"
import type { MetadataRecord } from "../../../broker/metadata/records.js"
import { replayBatch } from "../../../broker/metadata/replay.js"
import { TokenSecrets } from "../../../broker/metadata/token-secrets.js"
import type { Samples } from "../../../core/observe/exposition.js"
import { userPrincipal } from "../../../core/security/identity.js"
import { parseJaas } from "../../../core/security/sasl/jaas.js"
import { plainServer } from "../../../core/security/sasl/plain-server.js"
import { parseScramArguments } from "../../../core/security/sasl/scram-argument.js"
import { scramServer } from "../../../core/security/sasl/scram-server.js"
import { scramMechanismOf } from "../../../core/security/sasl/scram.js"
import { SecuritySettingError } from "../../../core/security/settings.js"
import { AuditLog } from "./audit-log.js"
import { ListenerCertificates } from "./listener-certificates.js"
import { NodeLinks } from "./node-links.js"
import { hostAddress } from "../../../core/security/ip-address.js"

interface Metadata {
  readonly committed: MetadataImage
  /** Includes the records that are not known to be committed. */
  readonly head: MetadataImage
}

export class NodeSecurity {
  readonly audit: AuditLog
  readonly authenticator: Authenticator
  /** Undefined: delegation tokens are disabled. */
  readonly tokens: TokenRules | undefined
  /** The records of `ottla.initial.users`. */
  readonly initialUsers: readonly MetadataRecord[]
  readonly #listeners = new Map<string, ListenerRules>()
  readonly certificates: ListenerCertificates
  readonly #failedLogins: FailedLogins
  readonly #counts = { accepted: 0, refused: 0 }
  readonly #oauthServers: { close(): void }[] = []
  #metadata: Metadata = { committed: emptyImage, head: emptyImage }
  /** The users that the cluster will have when it is created. */
  #initial: MetadataImage

  /** Errors: SecuritySettingError. */
  constructor(
    private readonly env: Env,
    private readonly config: ServerConfig,
  ) {
    this.audit = new AuditLog(env, config.nodeId)
    this.authenticator = new Authenticator(env, this.#listeners, this.audit, this.#counts)
    this.#failedLogins = new FailedLogins(env.clock)
    this.certificates = new ListenerCertificates(env, config.security, (name) => this.changedSettings().get(name))
    const key = config.string("delegation.token.secret.key")
    this.tokens = !key
      ? undefined
      : {
          secrets: new TokenSecrets(key),
          lifetimeMsMax: config.long("delegation.token.max.lifetime.ms"),
          renewalMsMax: config.long("delegation.token.expiry.time.ms"),
        }
    try {
      const users = parseScramArguments(config.string("ottla.initial.users") ?? "", env.random)
      this.initialUsers = users.map((value) => ({ type: "UserScramCredentialRecord", value }))
    } catch (error) {
      throw new SecuritySettingError(`ottla.initial.users: ${(error as Error).message}`)
    }
    this.#initial = replayBatch(emptyImage, this.initialUsers, 0, 0)
  }

  /** Reads keys and certificates. Errors: SecuritySettingError. */
  async open(): Promise<NodeLinks> {
    const { security, listeners } = this.config
    for (const listener of security.listeners.values()) {
      const isForControllers = listeners.controllerListenerNames.includes(listener.name)
      const isBetweenNodes = isForControllers || listener.name === listeners.interBrokerListenerName
      this.#listeners.set(listener.name, {
        isForControllers,
        handshakeKind: this.#kindOfNodes(listener.name) ?? "handshakes",
        tls: hasTls(listener.protocol) ? await this.#tls(listener, isBetweenNodes) : undefined,
        sasl: hasSasl(listener.protocol) ? await this.#sasl(listener, isForControllers) : undefined,
      })
    }
    return NodeLinks.open(this.env, this.config, this.certificates)
  }

  /** Errors: DiskError. */
  async openAuditLog(defaultDirectory: string): Promise<void> {
    const { isSecured } = this.config.security
    const directory = this.config.string("ottla.audit.log.dir") || (isSecured ? defaultDirectory : undefined)
    const bytesMax = this.config.long("ottla.audit.log.bytes")
    if (directory !== undefined && bytesMax > 0) await this.audit.writeTo(directory, bytesMax)
  }

  /** `bootstrapRecords`: those that `kafka-storage format` has written. */
  useMetadata(metadata: Metadata, bootstrapRecords: readonly MetadataRecord[] = []): void {
    this.#metadata = metadata
    this.#initial = replayBatch(emptyImage, [...bootstrapRecords, ...this.initialUsers], 0, 0)
  }

  changedSettings(): ReturnType<typeof configOverrides> {
    return configOverrides(this.#metadata.head, resourceTypes.broker, String(this.config.nodeId))
  }

  collect(samples: Samples): void {
    for (const [result, count] of Object.entries(this.#counts)) samples.add("ottla_logins_total", count, { result })
    samples.add("ottla_refused_operations_total", this.audit.refusedRequests)
    for (const [listener, { expiresMs }] of this.certificates.stores)
      if (expiresMs !== undefined)
        samples.add("ottla_certificate_expiry_timestamp_seconds", expiresMs / 1000, { listener })
  }

  async close(): Promise<void> {
    for (const part of [this.authenticator, this.certificates, ...this.#oauthServers]) part.close()
    await this.audit.close()
  }

  async #tls({ name, clientAuth }: ListenerSecurity, isBetweenNodes: boolean): Promise<TlsListener> {
    const { settingsOf, assumedNodes } = this.config.security
    const store = await this.certificates.open(name)
    const { principalMapper } = await import("../../../core/security/tls/principal-mapping.js")
    const userOf = principalMapper(settingsOf(name)("ssl.principal.mapping.rules") ?? "DEFAULT")
    const { voters, bootstrapServers } = this.config.quorum
    const hosts =
      isBetweenNodes && assumedNodes === "controllers" ? [...voters, ...bootstrapServers].map(({ host }) => host) : []
    return {
      clientAuth,
      context: () => store.context,
      identify(certificate) {
        const user = userOf(certificate)
        if (user === undefined) return undefined
        const isNode =
          assumedNodes !== "none" &&
          (user === userOf(store.certificate!) || hosts.some((host) => isFor(certificate, host)))
        return { principal: userPrincipal(user), isNode }
      },
    }
  }

  /** The queue for new connections to a listener of nodes. Undefined: clients use the listener. */
  #kindOfNodes(listenerName: string): WorkKind | undefined {
    const { listeners, controllerListenerNames, interBrokerListenerName } = this.config.listeners
    if (controllerListenerNames.includes(listenerName)) return "cluster"
    const hasOther = listeners.some(({ name }) => name !== listenerName && !controllerListenerNames.includes(name))
    return listenerName === interBrokerListenerName && hasOther ? "brokers" : undefined
  }

  async #sasl(listener: ListenerSecurity, isForControllers: boolean): Promise<SaslListener> {
    const { name } = listener
    const { settingsOf } = this.config.security
    // Controllers must log in to each other before they can commit anything.
    const image = (): MetadataImage => {
      const { committed, head } = this.#metadata
      return !isForControllers ? committed : head.features.size > 0 ? head : this.#initial
    }
    const mechanisms = new Map<string, SaslMechanism>()
    for (const mechanism of listener.mechanisms)
      mechanisms.set(mechanism, {
        begin: await this.#mechanism(name, mechanism, image),
        sessionMsMax: Number(settingsOf(name, mechanism)("connections.max.reauth.ms") ?? 0),
      })
    const sizeSetting = "sasl.server.max.receive.size"
    const loginBytesMax = Number(settingsOf(name)(sizeSetting) ?? this.config.int(sizeSetting))
    return {
      env: this.env,
      name,
      loginKind: this.#kindOfNodes(name) ?? "logins",
      mechanisms,
      frameBytesMax: loginBytesMax === -1 ? this.config.int("socket.request.max.bytes") : loginBytesMax,
      failureDelayMs: this.config.int("connection.failed.authentication.delay.ms"),
      failedLogins: this.#failedLogins,
      audit: this.audit,
      counts: this.#counts,
    }
  }

  async #mechanism(
    listenerName: string,
    mechanism: string,
    image: () => MetadataImage,
  ): Promise<SaslMechanism["begin"]> {
    const { env } = this
    const settings = this.config.security.settingsOf(listenerName, mechanism)
    const scram = scramMechanismOf(mechanism)
    if (scram !== undefined) {
      const accounts = new ScramAccounts(scram, image, this.tokens?.secrets, env.clock)
      return () => scramServer(scram, accounts.find, env.random.bytes(16).toString("hex"))
    }
    if (mechanism === "PLAIN") {
      const setting = listenerSetting(listenerName, mechanism, "sasl.jaas.config")
      const text = settings("sasl.jaas.config")
      if (!text)
        throw new SecuritySettingError(
          `${setting}: PLAIN takes its users from this setting, and JAAS files are not read; write org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME="PASSWORD";`,
        )
      const server = plainServer(parseJaas(text, setting).options)
      return () => server
    }
    const { openOauthServer } = await import("../../../core/security/sasl/oauth-server.js")
    const oauth = await openOauthServer(env, settings)
    this.#oauthServers.push(oauth)
    return () => oauth.server
  }
}

function isFor(certificate: Buffer, host: string): boolean {
  const [parsed, address] = [new X509Certificate(certificate), hostAddress(host)]
  return (parsed.checkHost(host) ?? (address && parsed.checkIP(address))) !== undefined
}
