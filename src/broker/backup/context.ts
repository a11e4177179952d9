/** Defines what the parts of backups on one broker share. */
import type { BrokerId } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import type { MetadataImage } from "../metadata/image.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import type { ReplicaManager } from "../replication/replica-manager.js"
import type { Tiering } from "../replication/tiered/tiering.js"
import type { BackupStore } from "./backup-store.js"

export interface BackupContext {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly image: () => MetadataImage
  readonly replicas: ReplicaManager
  readonly tiering: Tiering
  readonly store: BackupStore
  readonly schemasTopic: string
  /** 0: the cluster makes no backups. */
  readonly intervalMs: () => number
  readonly mayDelete: () => boolean
  readonly onBroken: (error: unknown) => void
}

/** Sends a request to a broker, which may be this one. Each lane has its own connection. Errors: BackupError. */
export type AskBroker = <A extends Api>(
  brokerId: BrokerId,
  api: A,
  request: RequestInputOf<A>,
  options: { readonly timeoutMs: number; readonly lane?: number },
) => Promise<ResponseOf<A>>
