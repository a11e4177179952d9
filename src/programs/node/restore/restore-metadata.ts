/**
 * Replaces the metadata log of a stopped controller: by a copy, with this node as the only voter of a new quorum, or by
 * none, so that the node fetches it from the running quorum.
 *
 * If a restore is interrupted, the node is unchanged, or refuses to start until the restore is repeated.
 * `metadata/restored.ts` changes the content of the copy. Errors: RestoreRefused with a remedy, CopyError, DiskError.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import { isWildcardHost } from "../../../core/config/listeners.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import { remoteLogMetadataTopic } from "../../../broker/coordinator/tiered/segment-records.js"
import type { Env } from "../../../core/env/env.js"
import type { MetadataImage } from "../../../broker/metadata/image.js"
import { encodeRecord } from "../../../broker/metadata/records.js"
import { continuation, restoredRecords } from "../../../broker/metadata/restored.js"
import type { ConnectPeer, Peer, PeerError } from "../../../core/net/peer.js"
import { describeQuorum } from "../../../core/protocol/messages/describe-quorum.js"
import { metadataTopic } from "../../../broker/raft/raft-log.js"
import { encodeSnapshot, type SnapshotId, writeSnapshot } from "../../../broker/raft/snapshot-file.js"
import { readStoredMetadata } from "../../../broker/raft/stored-metadata.js"
import { kraftVersionControlRecord, votersControlRecord } from "../../../broker/raft/voter-history.js"
import { supportedKRaftVersions, VoterSet } from "../../../broker/raft/voter-set.js"
import {
  decodeMetaProperties,
  decodeOffsetCheckpoint,
  encodeMetaProperties,
  encodeOffsetCheckpoint,
  highWatermarkFile,
  logStartOffsetFile,
  metaPropertiesFile,
  readSmallFile,
  recoveryPointFile,
  replaceFile,
} from "../../../broker/storage/files/checkpoint-files.js"
import { lockDirectory, promisedDirectoryId } from "../../../broker/storage/directory/directory-identity.js"
import { folderName } from "../../../broker/storage/directory/folder-names.js"
import { answerTimeoutMs, introductionOf, quorumServers } from "../formation/quorum-servers.js"
import { expectCopy, type MetadataCopy, readCopy } from "./metadata-copy.js"
import { cleanupNotes } from "./restored-cleanup.js"

/** Number of topics that an error lists. */
const topicsNamedMax = 10

export class RestoreRefused extends Error {
  override name = "RestoreRefused"
}

export interface RestoreOptions {
  readonly env: Env
  readonly config: ServerConfig
  readonly hostname: string
  readonly connect: ConnectPeer
  /** The log directory for the metadata log. */
  readonly home: string
}

export interface RestoreFromOptions extends RestoreOptions {
  /** A backup, or a data directory of a stopped node. It may be `home` itself. */
  readonly from: string
  /** Given if `from` is an object store. */
  readonly copy?: MetadataCopy
}

export interface Restored {
  readonly clusterId: Uuid
  readonly id: SnapshotId
  readonly topics: number
  readonly partitions: number
  readonly hasTieredStorage: boolean
  /** Lines for the operator. */
  readonly cleanupNotes: readonly string[]
  /** The new place of the former metadata log. Undefined: there was none. */
  readonly former: string | undefined
}

export async function restoreMetadata(options: RestoreFromOptions): Promise<Restored> {
  const { env, config, home, from } = options
  const { disk } = env
  if (!config.isController)
    throw new RestoreRefused(
      `node ${config.nodeId} is not a controller (process.roles): restore the metadata on a controller, and start the brokers afterwards`,
    )
  if (options.copy === undefined) await expectCopy(disk, from)
  await expectSilence(options)
  const lock = await lockDirectory(env, home)
  try {
    const { clusterId, image, backup } = options.copy ?? (await readCopy(disk, from))
    const directoryId = await ownIdentity(options, clusterId)
    const name = config.listeners.controllerListenerNames[0] ?? "CONTROLLER"
    const voters = new VoterSet([
      {
        id: config.nodeId,
        directoryId,
        endpoints: [{ name, ...ownAddress(options) }],
        ...supportedKRaftVersions,
      },
    ])
    const path = `${home}/${metadataTopic}-0`
    const isThere = (await disk.stat(path)) !== undefined
    const own = isThere ? await readStoredMetadata(disk, path) : undefined
    const last = { endOffset: image.offset + 1, epoch: image.epoch }
    if (own !== undefined && (own.epoch - last.epoch || own.endOffset - last.endOffset) > 0)
      await refuseLoss(options, image)
    const id = continuation(own === undefined ? [last] : [last, own], env.clock.wallMs())
    if (typeof id === "string")
      throw new RestoreRefused(`${id}: correct the clock, because restored metadata is ordered by time`)
    const values = Array.from(restoredRecords(image, id, backup), encodeRecord)
    const bytes = encodeSnapshot(values, id, env.clock.wallMs(), [
      kraftVersionControlRecord(1),
      votersControlRecord(voters),
    ])
    const made = asideOf(env, home)
    await disk.makeDirectory(made)
    await writeSnapshot(disk, made, id, bytes)
    const former = isThere ? asideOf(env, home) : undefined
    if (former !== undefined) await disk.rename(path, former)
    await disk.rename(made, path)
    await disk.syncDirectory(home)
    // The last step: until then the metadata log is missing, and a start is refused.
    await forgetCheckpoints(env, home)
    const { topics } = image
    const partitions = [...topics.values()].reduce((sum, topic) => sum + topic.partitions.length, 0)
    const hasTieredStorage = topics.has(remoteLogMetadataTopic)
    return {
      clusterId,
      id,
      topics: topics.size,
      partitions,
      hasTieredStorage,
      former,
      cleanupNotes: cleanupNotes(image, config, env.clock.wallMs()),
    }
  } finally {
    await lock.release()
  }
}

/** Refuses a copy that is older than this node's own metadata, because topics would be lost. */
async function refuseLoss({ env, home, from }: RestoreFromOptions, copy: MetadataImage): Promise<void> {
  const { image } = await readCopy(env.disk, home)
  const known = new Set([...copy.topics.values()].map(({ topicId }) => topicId))
  const lost = [...image.topics.values()].filter(({ topicId }) => !known.has(topicId)).map(({ name }) => name)
  if (lost.length === 0) return
  const names = lost.slice(0, topicsNamedMax).join(", ") + (lost.length > topicsNamedMax ? ", ..." : "")
  throw new RestoreRefused(
    `${home} has newer metadata than ${from}, and topics that are missing in ${from}: ${names}. Restore with --from ${home}, or, to lose these topics, first move ${home}/${metadataTopic}-0 to another place`,
  )
}

/**
 * Allows a stopped node without a metadata log to fetch it from the running quorum.
 *
 * Refused while this disk votes, because its votes are lost: it must be removed from the voters first (KIP-853).
 */
export async function allowMetadataFetch(options: RestoreOptions): Promise<{ readonly former: string | undefined }> {
  const { env, config, home } = options
  const { disk } = env
  // Only the leader knows the voters.
  const running = (await runningControllers(options)).find(({ voters }) => voters.length > 0)
  if (running === undefined)
    throw new RestoreRefused(
      `no node of ${quorumServers(config, options.hostname).setting} leads the cluster: start the other controllers and list all of them in this setting, or use a copy with --from`,
    )
  const lock = await lockDirectory(env, home)
  try {
    const directoryId = await ownIdentity(options, running.clusterId)
    if (running.voters.some((voter) => voter.id === config.nodeId && voter.directoryId === directoryId))
      throw new RestoreRefused(
        `node ${config.nodeId} is still a voter with this disk, which has lost its votes: run \`ottla cluster remove-controller ${config.nodeId}\` first`,
      )
    const path = `${home}/${metadataTopic}-0`
    const former = (await disk.stat(path)) === undefined ? undefined : asideOf(env, home)
    if (former !== undefined) await disk.rename(path, former)
    await forgetCheckpoints(env, home)
    await disk.syncDirectory(home)
    return { former }
  } finally {
    await lock.release()
  }
}

/** A running quorum needs no copy, and this node would create a second one. */
async function expectSilence(options: RestoreOptions): Promise<void> {
  const running = (await runningControllers(options)).map(({ server }) => server)
  if (running.length > 0)
    throw new RestoreRefused(
      `the controller at ${running.join(", ")} is running: stop all nodes of the cluster first. If the disks of most controllers are intact, do not restore: start these controllers`,
    )
}

interface RunningController {
  readonly server: string
  readonly clusterId: Uuid
  readonly voters: readonly { readonly id: BrokerId; readonly directoryId: Uuid }[]
}

/** A controller that refuses TLS or the login is running. Taking it for stopped could start a second quorum. */
const refusingDenials = (peer: Peer): Peer => ({
  address: peer.address,
  close: () => peer.close(),
  request: (api, request, limits) =>
    peer.request(api, request, limits).catch((error: PeerError) => {
      if (error.code !== "denied") throw error
      throw new RestoreRefused(`${error.message}; correct the security settings of this node, or stop that one`)
    }),
})

async function runningControllers({ config, hostname, connect }: RestoreOptions): Promise<RunningController[]> {
  const { addresses } = quorumServers(config, hostname)
  const answers = await Promise.all(
    [...addresses].map(async ([server, address]): Promise<RunningController[]> => {
      const peer = refusingDenials(connect(address))
      try {
        const node = await introductionOf(peer, config.nodeId)
        if (typeof node === "string" || node.clusterId === null) return []
        return [{ server, clusterId: node.clusterId, voters: await votersOf(peer) }]
      } finally {
        peer.close()
      }
    }),
  )
  return answers.flat()
}

/** None if this controller is not the leader. */
async function votersOf(peer: Peer): Promise<RunningController["voters"]> {
  const topics = [{ topicName: metadataTopic, partitions: [{ partitionIndex: 0 }] }]
  const { response, release } = await peer.request(describeQuorum, { topics }, { timeoutMs: answerTimeoutMs })
  const voters = response.topics[0]?.partitions[0]?.currentVoters ?? []
  release()
  return voters.map(({ replicaId, replicaDirectoryId }) => ({ id: replicaId, directoryId: replicaDirectoryId }))
}

/** Nodes ignore folders with such a name. */
const asideOf = (env: Env, home: string): string =>
  `${home}/${folderName(metadataTopic, 0, "stray", env.random.bytes(16))}`

/**
 * The identity of the directory that will vote. One that belongs to a cluster keeps its id, which identifies its
 * replicas.
 */
async function ownIdentity({ env, config, home }: RestoreOptions, clusterId: Uuid): Promise<Uuid> {
  const bytes = await readSmallFile(env.disk, `${home}/${metaPropertiesFile}`)
  if (bytes === undefined) {
    const directoryId = await promisedDirectoryId(env, home)
    const properties = { clusterId, nodeId: config.nodeId, directoryId }
    await replaceFile(env.disk, home, metaPropertiesFile, encodeMetaProperties(properties))
    return directoryId
  }
  const properties = decodeMetaProperties(bytes)
  if (properties === undefined) throw new RestoreRefused(`${home}/${metaPropertiesFile} is damaged`)
  if (properties.clusterId !== clusterId)
    throw new RestoreRefused(
      `${home} belongs to cluster ${properties.clusterId}, but the copy to cluster ${clusterId}: set log.dirs to an empty directory or one of that cluster`,
    )
  if (properties.nodeId !== config.nodeId)
    throw new RestoreRefused(
      `${home} belongs to node ${properties.nodeId}, but node.id is ${config.nodeId}: correct node.id or log.dirs`,
    )
  return properties.directoryId
}

function ownAddress({ config, hostname }: RestoreOptions): { readonly host: string; readonly port: number } {
  const { controllerListenerNames, listeners, advertisedControllers } = config.listeners
  const voter = config.quorum.voters.find(({ id }) => id === config.nodeId)
  if (voter !== undefined && !isWildcardHost(voter.host)) return { host: voter.host, port: voter.port }
  const own = [...advertisedControllers, ...listeners].find(({ name }) => controllerListenerNames.includes(name))
  // A single node has no such listener, and reports its address when it has one.
  return { host: own === undefined || isWildcardHost(own.host) ? hostname : own.host, port: own?.port ?? 0 }
}

/** Their content describes the former metadata log. */
async function forgetCheckpoints(env: Env, home: string): Promise<void> {
  for (const name of [recoveryPointFile, logStartOffsetFile, highWatermarkFile]) {
    const bytes = await readSmallFile(env.disk, `${home}/${name}`)
    const entries = bytes && decodeOffsetCheckpoint(bytes)
    if (entries?.delete(`${metadataTopic}-0`))
      await replaceFile(env.disk, home, name, encodeOffsetCheckpoint([...entries.values()]))
  }
}
