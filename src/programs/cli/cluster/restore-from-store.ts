/**
 * `ottla cluster restore --from` with the object store of the node: reads the newest backup, and prints what it has.
 */
import { resolve } from "node:path"
import { problemOf } from "../../../broker/backup/backup-store.js"
import type { Uuid } from "../../../core/base/ids.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import { type TieredStorageConfig, tieredStorageOf } from "../../../core/config/tiered-storage.js"
import { deletesObjects } from "../../../broker/metadata/restored.js"
import { type RestoreOptions, restoreMetadata } from "../../node/restore/restore-metadata.js"
import { cleanupNotes } from "../../node/restore/restored-cleanup.js"
import { readStoreCopy } from "../../node/restore/store-copy.js"
import { CommandError, UsageError } from "../../command/errors.js"
import { table } from "../../command/text.js"

export interface StoreFlags {
  readonly clusterId?: string
  readonly backup?: string
  readonly topic?: readonly string[]
  readonly dryRun: boolean
}

/** Undefined: `from` is a folder with a backup or with logs. The brokers must read the same store later. */
export function storeNamed(config: ServerConfig, from: string): TieredStorageConfig | undefined {
  const tiered = tieredStorageOf(config, { isForAnyRole: true })
  if (tiered?.store.kind === "directory" && resolve(from) === resolve(tiered.store.path)) return tiered
  const [, bucket, path = ""] = /^s3:\/\/([^/]*)(?:\/(.*))?$/i.exec(from) ?? []
  if (bucket === undefined) return undefined
  const isOwnPrefix = path === "" || [path, `${path}/`].includes(tiered?.keyPrefix ?? "")
  if (tiered?.store.kind === "s3" && tiered.store.bucket === bucket && isOwnPrefix) return tiered
  const prefix = path === "" ? "" : `, rsm.config.key.prefix=${path.replace(/\/?$/, "/")}`
  const own = tiered?.store.kind === "s3" ? `, which is s3://${tiered.store.bucket}/${tiered.keyPrefix}` : ""
  throw new UsageError(
    `${from} is not the object store of this node${own}. To use it, give the node and all brokers remote.log.storage.system.enable=true, rsm.config.storage.s3.bucket.name=${bucket}${prefix}`,
  )
}

function topicNames(given: readonly string[]): Map<Uuid, string> {
  const names = new Map<Uuid, string>()
  for (const text of given) {
    const [, name, topicId] = /^(?!__|\.\.?=)([\w.-]{1,249})=([\w-]{22})$/.exec(text) ?? []
    if (topicId === undefined) throw new UsageError(`--topic ${text}: write it as NAME=ID; --dry-run shows the ids`)
    names.set(topicId, name!)
  }
  return names
}

/** Returns the lines of the output. */
export async function restoreFromStore(
  options: RestoreOptions,
  tiered: TieredStorageConfig,
  flags: StoreFlags,
): Promise<string[]> {
  const { env, config } = options
  const { nodeId } = config
  const names = topicNames(flags.topic ?? [])
  const store = env.objects!.open(tiered.store)
  const copy = await readStoreCopy({
    store,
    keyPrefix: tiered.keyPrefix,
    clusterId: flags.clusterId,
    backup: flags.backup,
    names,
    nodeId,
  })
    .catch((error: unknown) => {
      throw new CommandError(problemOf(error))
    })
    .finally(() => store.close())
  if (!config.isBroker && (names.size > 0 || copy.backup === ""))
    throw new CommandError("topics without a backup get their replicas on this node: use a node that is a broker too")
  const rows = copy.topics.map(({ name, partitions, completeUpTo }) => [
    name,
    String(partitions),
    typeof completeUpTo === "string" ? `NOT complete: ${completeUpTo}` : (new Date(completeUpTo).toJSON() ?? "unknown"),
  ])
  const lines = [
    ...table(["TOPIC", "PARTITIONS", "COMPLETE UP TO"], rows),
    ...copy.notes,
    ...cleanupNotes(copy.image, config, env.clock.wallMs()),
  ]
  if (flags.dryRun) return lines
  await restoreMetadata({ ...options, from: store.name, copy })
  const replicas = [...copy.image.topics.values()].flatMap(({ partitions }) =>
    partitions.flatMap((each) => each.replicas),
  )
  return [
    ...lines,
    `node ${nodeId} has the metadata of cluster ${copy.clusterId}; the replicas belong to broker ${[...new Set(replicas)].sort((a, b) => a - b).join(", ")}`,
    "start this node, and the others when it is ready; then run: ottla cluster recover",
    `the restored cluster only reads ${store.name}. When the original is gone, run: ottla config set broker ${deletesObjects}=true`,
  ]
}
