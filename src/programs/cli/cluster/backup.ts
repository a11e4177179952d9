/** `ottla cluster backup`, and `restore` on a stopped node: the metadata or, with `--logs`, the logs of one node. */
import { hostname } from "node:os"
import { ClientError } from "../../../client/errors.js"
import { findMetadataDirectory } from "../../node/log-directories.js"
import { backUpLogs, restoreLogs } from "../../node/restore/logs-copy.js"
import { CopyError, makeBackupFolder, writeBackup } from "../../node/restore/metadata-copy.js"
import { allowMetadataFetch, RestoreRefused, restoreMetadata } from "../../node/restore/restore-metadata.js"
import { NodeLinks } from "../../node/security/node-links.js"
import { SecuritySettingError } from "../../../core/security/settings.js"
import { DiskError } from "../../../core/env/env.js"
import { createNodeEnv } from "../../../core/env/node/index.js"
import { withObjects } from "../../../core/env/node/objects/index.js"
import { allowDeletions } from "../../../broker/metadata/restored.js"
import { BufferPool } from "../../../core/base/buffer-pool.js"
import { SharedReceiveBuffer } from "../../../core/net/frame-reader.js"
import { PeerConnection } from "../../../core/net/peer-connection.js"
import type { PeerAddress } from "../../../core/net/peer.js"
import { DirectoryError } from "../../../broker/storage/directory/directory-identity.js"
import { CommandError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { furtherBrokers } from "../../server/machine-config.js"
import { keepNewFilesPrivate } from "../../server/private-files.js"
import { readServerConfig, type SettingsFlags } from "../../server/server-settings.js"
import { logOptions, runToExitCode } from "../../command/session.js"
import { some } from "../../../client/admin/diagnosis/health.js"
import type { Session, CommandResult } from "./session.js"
import { restoreFromStore, type StoreFlags, storeNamed } from "./restore-from-store.js"

export interface BackupFlags extends SettingsFlags {
  readonly logs: boolean
}

export async function backup(
  io: Io,
  { admin, env }: Session,
  flags: BackupFlags,
  folder: string,
): Promise<CommandResult> {
  // A backup contains records or the keys of users.
  keepNewFilesPrivate()
  if (flags.logs) {
    const config = readServerConfig(io, flags)
    const { logs, bytes } = await forUser(backUpLogs(env, config, folder))
    const omitted = await forUser(furtherBrokers(env, config))
    const warnings = omitted.map(
      ({ nodeId, logDirs }) =>
        `NOT included: broker ${nodeId} of this machine. Back it up into another folder with --set log.dirs=${logDirs.join(",")}`,
    )
    return {
      data: { folder, logs, bytes, ...(omitted.length > 0 && { omitted }) },
      text: [`${some(logs, "log")} of this node, ${bytes} bytes, in ${folder}`, ...warnings],
    }
  }
  if (flags.config !== undefined || flags.set !== undefined)
    throw new UsageError("--config and --set can only be used with --logs")
  // Checked first, so that a wrong folder is reported even if the cluster does not respond.
  const isNew = (await env.disk.stat(folder).catch(() => null)) === undefined
  await forUser(makeBackupFolder(env.disk, folder))
  const { clusterId, endOffset, epoch, snapshot } = await admin.readClusterMetadata().catch(async (error: unknown) => {
    if (isNew && (await env.disk.list(folder)).length === 0) await env.disk.removeDirectory(folder)
    if (error instanceof ClientError && error.code === "CLUSTER_AUTHORIZATION_FAILED")
      throw new CommandError("the user lacks ClusterAction on the cluster, which a backup needs")
    throw error
  })
  const createdMs = env.clock.wallMs()
  const { file } = await forUser(
    writeBackup(env.disk, folder, { clusterId, endOffset: Number(endOffset), epoch, snapshot, createdMs }),
  )
  return {
    data: { clusterId, folder, file, endOffset: Number(endOffset), bytes: snapshot.length },
    text: [`the metadata of cluster ${clusterId} up to offset ${endOffset} is in ${folder}`],
  }
}

export interface RestoreFlags extends SettingsFlags, StoreFlags {
  readonly logs: boolean
  readonly from?: string
}

/** Never rejects for a mistake of the user. */
export const restore = (io: Io, flags: RestoreFlags): Promise<number> =>
  runToExitCode(io, async () => {
    for (const line of await forUser(restoreHere(io, flags))) io.stdout.write(`${line}\n`)
    return undefined
  })

async function restoreHere(io: Io, { from, logs, ...settings }: RestoreFlags): Promise<string[]> {
  if (settings.config === undefined && settings.set === undefined)
    throw new UsageError("name the server.properties of the node with --config")
  const config = readServerConfig(io, settings)
  const env = withObjects(createNodeEnv(logOptions(io)))
  const tiered = from === undefined ? undefined : storeNamed(config, from)
  if (
    tiered === undefined &&
    (settings.dryRun || (settings.clusterId ?? settings.backup ?? settings.topic) !== undefined)
  )
    throw new UsageError("--dry-run, --cluster-id, --backup and --topic need --from with the object store of the node")
  if (tiered !== undefined && logs) throw new UsageError("ottla cluster recover takes the logs from the object store")
  if (logs) {
    if (from === undefined) throw new UsageError("--logs needs --from: a backup made with --logs")
    const copied = await restoreLogs(env, config, from)
    return [
      `${some(copied.logs, "log")} of node ${config.nodeId} restored, ${copied.bytes} bytes`,
      "start the node; if partitions then have no leader, run: ottla cluster recover",
    ]
  }
  const { controller: security, close } = await NodeLinks.open(env, config)
  // The command is short, so it does not look for new certificates.
  close()
  const shared = new SharedReceiveBuffer()
  const pool = new BufferPool(0)
  const connect = (address: PeerAddress) =>
    new PeerConnection(address, { env, clientId: "ottla-cli", shared, pool, security })
  const home = await findMetadataDirectory(env, config, { isRestore: true })
  const options = { env, config, hostname: hostname(), connect, home }
  if (tiered !== undefined) return restoreFromStore(options, tiered, settings)
  const node = config.nodeId
  if (from === undefined) {
    const { former } = await allowMetadataFetch(options)
    return [...formerLines(former), `node ${node} reads the metadata from the running controllers when it starts`]
  }
  const { clusterId, topics, partitions, hasTieredStorage, former, cleanupNotes } = await restoreMetadata({
    ...options,
    from,
  })
  return [
    ...formerLines(former),
    `node ${node} starts the metadata quorum of cluster ${clusterId} again in ${home}, with ${some(topics, "topic")} and ${some(partitions, "partition")}`,
    ...(hasTieredStorage ? [`the restored cluster deletes no objects of tiered storage; ${allowDeletions}`] : []),
    ...cleanupNotes,
    "start this node, and the others when it is ready; then run: ottla cluster recover",
  ]
}

const formerLines = (former: string | undefined): string[] =>
  former === undefined ? [] : [`the former metadata log is in ${former}; delete it when the cluster is healthy`]

async function forUser<T>(work: Promise<T>): Promise<T> {
  try {
    return await work
  } catch (error) {
    if (error instanceof DiskError && error.code === "EWOULDBLOCK")
      throw new CommandError(`${error.path} is in use by another process: stop the node first`)
    if (
      error instanceof CopyError ||
      error instanceof SecuritySettingError ||
      error instanceof RestoreRefused ||
      error instanceof DirectoryError ||
      error instanceof DiskError
    )
      throw new CommandError(error.message)
    throw error
  }
}
