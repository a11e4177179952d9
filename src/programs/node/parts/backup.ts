/** Creates and connects the parts that save a cluster in the object store and recover partitions from it. */
import { lanes } from "../../../broker/backup/attempt.js"
import { BackupStore, problemOf } from "../../../broker/backup/backup-store.js"
import type { AskBroker, BackupContext } from "../../../broker/backup/context.js"
import { Cuts } from "../../../broker/backup/cuts.js"
import { BackupError } from "../../../broker/backup/manifest.js"
import { writePacks } from "../../../broker/backup/packs.js"
import { StoreRecovery } from "../../../broker/backup/recovery.js"
import { BackupRunner, lastingMs } from "../../../broker/backup/runner.js"
import { UnsavedAge } from "../../../broker/backup/unsaved-age.js"
import type { BackupServices } from "../../../broker/requests/services.js"
import { remoteLogMetadataTopic } from "../../../broker/coordinator/tiered/segment-records.js"
import type { MetadataImage } from "../../../broker/metadata/image.js"
import { deletesObjects, restoreOf } from "../../../broker/metadata/restored.js"
import { backupIntervalSetting, storeSettings, storeUse } from "../../../broker/metadata/store-use.js"
import { BrokerPeers } from "../../../core/net/broker-peers.js"
import { PeerError } from "../../../core/net/peer.js"
import type { Condition } from "../../../core/observe/conditions.js"
import type { Samples } from "../../../core/observe/exposition.js"
import type { LongWork } from "../../../core/env/long-work.js"
import { Errors, errorName } from "../../../core/protocol/errors.js"
import type { Tiering } from "../../../broker/replication/tiered/tiering.js"
import type { BrokerPart, PartContext } from "./part.js"
import type { ResponseOf } from "../../../core/protocol/message.js"
import type { endBackup } from "../../../core/protocol/messages/store-backup.js"

/** Each backup costs several requests to the store. */
const intervalMsMin = 1000

const condition = (text: string, remedy: string): Condition[] => [{ kind: "backup", level: "near", text, remedy }]

/** `tiering` is undefined if the broker has no object store. */
export function backupPart(part: PartContext, tiering: Tiering | undefined): BrokerPart<"backup"> {
  const { configs, env } = part.node
  const intervalMs = (): number => {
    const ms = configs.brokerNumber(backupIntervalSetting)
    return ms > 0 ? Math.max(intervalMsMin, ms) : 0
  }
  if (tiering === undefined)
    return { services: { backup: undefined }, conditions: missingStore(part, intervalMs), collect() {}, stop() {} }
  const { store, clusterPrefix } = tiering.context.options
  const mayDelete = (): boolean => configs.brokerText(deletesObjects)?.trim().toLowerCase() === "true"
  return new Backups(part, {
    ...part,
    env,
    tiering,
    store: new BackupStore(store, clusterPrefix),
    schemasTopic: part.config.string("ottla.registry.topic")!,
    intervalMs,
    mayDelete,
  })
}

/** Returns a function with the conditions of a broker that has no store. It visits the topics only after a change. */
function missingStore({ image }: PartContext, intervalMs: () => number): () => Condition[] {
  let seen: MetadataImage | undefined
  let use: string | undefined
  return () => {
    const { configs, brokers } = image()
    if (configs !== seen?.configs || brokers !== seen.brokers) use = storeUse((seen = image()), [...brokers.values()])
    const reason = use ?? (intervalMs() > 0 ? `${backupIntervalSetting} is set` : undefined)
    return reason === undefined
      ? []
      : condition(`the broker has no object store, but ${reason}`, `restart it with ${storeSettings}`)
  }
}

class Backups implements BrokerPart<"backup"> {
  readonly services: { readonly backup: BackupServices }
  readonly #peers: readonly BrokerPeers[]
  readonly #cuts: Cuts
  readonly #runner: BackupRunner
  readonly #ages: UnsavedAge
  #isStopped = false

  constructor(
    part: PartContext,
    private readonly context: BackupContext,
  ) {
    this.#peers = Array.from({ length: lanes }, () => new BrokerPeers(part))
    this.#cuts = new Cuts(context, () => part.services().transactions.hold())
    this.#runner = new BackupRunner(context, this.#ask, () => part.internalTopics.ensure(remoteLogMetadataTopic))
    this.#ages = new UnsavedAge(context)
    const recovery = new StoreRecovery(context)
    const failed = (error: unknown) => ({
      errorCode: Errors.UNKNOWN_SERVER_ERROR,
      errorMessage: problemOf(error),
      cuts: [],
      copies: [],
    })
    const backup: BackupServices = {
      CutLogs: (request) => this.#cuts.take(request).catch(failed),
      CopyLogs: (request) => writePacks(context, this.#cuts, request).catch(failed),
      EndBackup: async (request) => {
        this.#cuts.end()
        this.#ages.takeIn(request)
        return {}
      },
      RecoverFromStore: (request) => recovery.answer(request),
    }
    this.services = { backup }
  }

  readonly #ask: AskBroker = async (brokerId, api, request, { timeoutMs, lane = 0 }) => {
    const send = async (): Promise<object> => {
      if (this.#isStopped) throw new BackupError("the broker is stopping")
      // A single broker may be unable to connect to the address that it gives to clients.
      if (brokerId === this.context.nodeId)
        return api.response.create(await this.services.backup[api.name as keyof BackupServices](request as never))
      const peer = this.#peers[lane]!.of(brokerId)
      if (peer === undefined) throw new BackupError(`the address of broker ${brokerId} is unknown`)
      const { response, release } = await peer.request(api, request, { timeoutMs }).catch((error: unknown) => {
        throw error instanceof PeerError ? new BackupError(`broker ${brokerId}: ${error.message}`) : error
      })
      release()
      return response
    }
    const response = await send()
    const { errorCode, errorMessage } = response as ResponseOf<typeof endBackup>
    if (errorCode === Errors.NONE) return response as ResponseOf<typeof api>
    throw new BackupError(`broker ${brokerId}: ${errorMessage ?? errorName(errorCode)}`)
  }

  onServing(): void {
    const { image } = this.context
    for (const peers of this.#peers) peers.keepOnly((brokerId) => image().brokers.get(brokerId)?.fenced === false)
    this.#runner.wake()
  }

  conditions(): Condition[] {
    const { env, image, replicas, store, intervalMs, mayDelete } = this.context
    const { generation, backup } = restoreOf(image())
    if (generation > 0 && !mayDelete() && (intervalMs() > 0 || backup !== undefined))
      return condition(
        `the restored cluster saves ${backup === undefined ? "no backups" : "nothing"} in ${store.objects.name}`,
        `when the original cluster is gone, run: ottla config set broker ${deletesObjects}=true`,
      )
    if (intervalMs() === 0) return []
    const { failure } = this.#runner
    if (failure !== undefined && env.clock.monotonicMs() - failure.sinceMs >= lastingMs)
      return condition(
        `the backup in ${store.objects.name} is not complete: ${failure.problem}`,
        "correct this, or a restore lacks the newer records",
      )
    for (const partition of replicas.partitions()) {
      const ageMs = partition.isLeader ? this.#ages.sinceBackupMs(partition) : 0
      if (ageMs > intervalMs() + 2 * lastingMs)
        return condition(
          `${partition.name} has records of the last ${Math.round(ageMs / 1000)} s that are not in ${store.objects.name}`,
          `check the speed of the store, and that all brokers have ${backupIntervalSetting}`,
        )
    }
    return []
  }

  async collect(samples: Samples, longWork: LongWork): Promise<void> {
    const hasBackups = this.context.intervalMs() > 0
    let oldestMs = 0
    for (const partition of [...this.context.replicas.partitions()].filter(({ isLeader }) => isLeader)) {
      await longWork.step()
      const ageMs = hasBackups ? this.#ages.sinceBackupMs(partition) : await this.#ages.sinceTimestampMs(partition)
      oldestMs = Math.max(oldestMs, ageMs ?? 0)
    }
    samples.add("ottla_remote_unsaved_age_seconds", oldestMs / 1000)
  }

  stop(): void {
    this.#isStopped = true
    this.#runner.stop()
    this.#cuts.end()
    for (const peers of this.#peers) peers.close()
  }
}
