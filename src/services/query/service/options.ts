/** Declares the options of the query service, and the messages between it and the process of one query. */
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import type { FrozenQuery } from "../contract.js"

/** The service's own access to the brokers. */
export interface ServiceLogin {
  readonly bootstrap: readonly string[]
  /** Undefined: the cluster has no security, so callers have the same rights as the service. */
  readonly security: ConnectionSecurity | undefined
}

export interface ServiceOptions {
  /** Signs the stored queries. All instances need the same. With security it is required. */
  readonly secret: string | undefined
  readonly queriesMax: number
  /** For the copies of all tables together. */
  readonly tableBytesMax: number
  readonly launcher: Launcher
}

export interface StoredQuery {
  readonly version: 1
  readonly query: FrozenQuery
  /** A principal. */
  readonly author: string
}

/** A query sends one each second. `inputs` includes its repartition topics. */
export interface Report {
  readonly isRunning: boolean
  readonly inputs: readonly string[]
}

export interface Launched {
  /** Resolves with the reason. */
  readonly ended: Promise<string>
  /** The query commits and leaves its group. */
  stop(): void
  kill(): void
}

/** Runs each query where its failure ends nothing else. */
export interface Launcher {
  launch(stored: StoredQuery, onReport: (report: Report) => void): Launched
  /** Deletes the files of all other applications. */
  keepOnly(applicationIds: ReadonlySet<string>): Promise<void>
}

export const secretLengthMin = 16
export const requestTimeoutMs = 15_000
export const clientId = "ottla-query-service"
