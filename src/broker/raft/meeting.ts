/**
 * Checks before a controller joins the quorum that its disk is not an older copy, and that no other process uses a copy
 * of the same disk.
 *
 * A controller that is its only voter could lead without asking anyone. So it first waits up to 3 s for the other
 * controllers in its settings, and does not join if one of them has newer metadata. Every controller also looks for a
 * second process at its own address. It waits only 250 ms for this response; a later one is still reported.
 *
 * An old copy is detected only by what other nodes know, here and in `replica-processes.ts`. If a majority starts and
 * none of its disks contains a change, the quorum continues without that change, and the node that has it stops.
 */
import type { BrokerId, Offset, Uuid } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import { type ConnectPeer, type Peer, type PeerAddress, PeerError } from "../../core/net/peer.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { introduceNode } from "../../core/protocol/messages/introduce-node.js"
import { olderThanOthers, secondProcess } from "./troubles.js"

/** The metadata of a node that is its only voter. */
export interface OwnMetadata {
  readonly epoch: number
  readonly logEndOffset: Offset
  /** Offset of the record that names the voters. */
  readonly votersOffset: Offset
}

export interface MeetingOptions {
  readonly env: Env
  readonly connect: ConnectPeer
  readonly nodeId: BrokerId
  readonly directoryId: Uuid
  readonly processId: Uuid
  readonly clusterId: Uuid
  /** From the settings. */
  readonly voters: readonly ({ readonly id: BrokerId } & PeerAddress)[]
  readonly bootstrapServers: readonly PeerAddress[]
}

type Introduction = ResponseOf<typeof introduceNode>

/** How long a node that is its only voter waits for the other controllers, which may start at the same time. */
export const othersWaitMs = 3000
/** How long a start waits for a response at the node's own address. In most cases it is this node itself. */
export const ownAddressWaitMs = 250
const answerTimeoutMs = 1000
const roundMs = 100

/**
 * Resolves with the reason why this node must not join, or undefined. `recorded`: this node's address in the log's
 * voters. `own`: the metadata of a node that is its only voter. `onLate` is called if a second process is found later.
 */
export async function meetOthers(
  options: MeetingOptions,
  recorded: PeerAddress | undefined,
  own: OwnMetadata | undefined,
  onLate: (problem: string) => void,
): Promise<string | undefined> {
  const { env, nodeId, voters, bootstrapServers } = options
  if (own !== undefined) {
    const others = [...voters.filter(({ id }) => id !== nodeId), ...bootstrapServers]
    const problem = await findNewerMetadata(options, own, others)
    if (problem !== undefined) return problem
  }
  const configured = voters.find(({ id }) => id === nodeId)
  const addresses = [recorded, configured].flatMap((address) =>
    address === undefined || address.port <= 0 ? [] : [address],
  )
  let isWaiting = true
  const found = findSecondProcess(options, addresses).then((problem) => {
    if (problem !== undefined && !isWaiting) onLate(problem)
    return problem
  })
  const wait = new Promise<undefined>((resolve) => env.timers.after(ownAddressWaitMs, () => resolve(undefined)))
  const problem = await Promise.race([found, wait])
  isWaiting = false
  return problem
}

/** Resolves with a message if another process with a copy of this disk responds at one of the addresses. */
export async function findSecondProcess(
  options: MeetingOptions,
  addresses: readonly PeerAddress[],
): Promise<string | undefined> {
  const { nodeId, directoryId, processId } = options
  const answers = await Promise.all(addresses.map((address) => askOnce(options, address)))
  const isCopy = answers.some(
    (node) => node?.nodeId === nodeId && node.directoryId === directoryId && node.processId !== processId,
  )
  return isCopy ? secondProcess({ id: nodeId, directoryId }) : undefined
}

/**
 * Resolves with a message if another controller of this cluster has newer metadata than this disk. Otherwise it
 * resolves when all have responded or the time is over.
 */
async function findNewerMetadata(
  options: MeetingOptions,
  own: OwnMetadata,
  addresses: readonly PeerAddress[],
): Promise<string | undefined> {
  const { env, clusterId, nodeId } = options
  const peers = addresses.map((address) => options.connect(address))
  const silent = new Set(peers)
  const untilMs = env.clock.monotonicMs() + othersWaitMs
  let hasLogged = false
  try {
    for (;;) {
      const answers = await Promise.all([...silent].map(async (peer) => ({ peer, node: await ask(options, peer) })))
      for (const { peer, node } of answers) {
        if (node === undefined) continue
        silent.delete(peer)
        if (node.nodeId === nodeId || node.clusterId !== clusterId || !isNewer(node, own)) continue
        const { host, port } = peer.address
        return olderThanOthers(`${node.nodeId} at ${host}:${port}`, node, own)
      }
      if (silent.size === 0 || env.clock.monotonicMs() >= untilMs) return undefined
      if (!hasLogged)
        env.log.log(
          "info",
          `this node is its only voter, and waits up to ${othersWaitMs / 1000} s for the other controllers in its settings: if its disk was restored from a copy, they have newer metadata. To avoid this wait, remove the other controllers from the settings`,
          { silent: [...silent].map(({ address: { host, port } }) => `${host}:${port}`).join() },
        )
      hasLogged = true
      await pause(env.timers, roundMs)
    }
  } finally {
    for (const peer of peers) peer.close()
  }
}

/**
 * Newer metadata has a later epoch, committed records that this node lacks, or voters that were named later.
 * Uncommitted voters prove nothing, because the leader that named them may lose them in a power cut.
 */
const isNewer = (node: Introduction, own: OwnMetadata): boolean =>
  node.epoch > own.epoch ||
  node.highWatermark > own.logEndOffset ||
  (node.voters.length > 1 && node.votersOffset > own.votersOffset && node.votersOffset < node.highWatermark)

/** Asks the node at the address who it is, on a new connection. */
export async function askOnce(options: MeetingOptions, address: PeerAddress): Promise<Introduction | undefined> {
  const peer = options.connect(address)
  try {
    return await ask(options, peer)
  } finally {
    peer.close()
  }
}

/** Undefined: the node does not respond, or it runs Apache Kafka. */
async function ask({ nodeId }: MeetingOptions, peer: Peer): Promise<Introduction | undefined> {
  try {
    const { response, release } = await peer.request(introduceNode, { nodeId }, { timeoutMs: answerTimeoutMs })
    release()
    return response
  } catch (error) {
    if (error instanceof PeerError) return undefined
    throw error
  }
}
