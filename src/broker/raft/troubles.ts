/**
 * Messages about problems with disks of the quorum: what was found, what it means, and what helps.
 *
 * The quorum's rules decide when a message is needed. `Troubles` limits how often it is logged.
 */
import type { BrokerId, Offset } from "../../core/base/ids.js"
import type { Logger } from "../../core/env/env.js"
import type { ReplicaKey, VoterSet } from "./voter-set.js"

const restore = "make a new quorum from one intact metadata directory with `ottla cluster restore`"

/** Too few of the disks that vote are available for an election. */
export const replacedDisks = (voters: VoterSet, replaced: ReadonlySet<BrokerId>): string =>
  `no controller can be elected, because most of the disks that vote were replaced: ${voters.voters
    .filter(({ id }) => replaced.has(id))
    .map(({ id, directoryId }) => `node ${id} voted with directory ${directoryId}`)
    .join(", ")}. Start these nodes with their former disks, or ${restore}`

/** The leader lacks committed records. A node that follows it would lose them too. */
export const olderLeader = (leaderId: BrokerId, epoch: number, agreed: Offset, committed: Offset): string =>
  `node ${leaderId} leads the quorum in epoch ${epoch}, and its metadata agrees with this node's only below offset ${agreed}, but here all metadata below offset ${committed} is committed. The disk of node ${leaderId} was probably replaced by an older copy: delete the data of node ${leaderId} and start it again, or ${restore}. (If this node has the older copy, do so with this node.)`

/** There is a second leader in the same epoch, so voters have forgotten the first one. This node does not follow it. */
export const secondLeader = (leaderId: BrokerId, epoch: number, former: BrokerId): string =>
  `node ${leaderId} leads the quorum in epoch ${epoch}, in which node ${former} has led before: disks of controllers were probably replaced by older copies, and this node may have the newest metadata. Start all controllers with their newest disks, or ${restore}`

/** The only leader has an epoch that ended long ago. */
export const olderEpoch = (leaderId: BrokerId, epoch: number, own: number): string =>
  `node ${leaderId} leads the quorum in epoch ${epoch}, and this node has already seen epoch ${own}: the disks of the controllers were probably replaced by older copies. Give them their newest disks, or ${restore}`

export const olderDisk = ({ id, directoryId }: ReplicaKey, before: Offset, now: Offset): string =>
  `the disk of node ${id} (directory ${directoryId}) has returned to an earlier state: it had the metadata below offset ${before}, and now has it only below ${now}. Records of topics may be missing there, too: delete the data of node ${id} and start it again`

/** A node that is its only voter, and must not lead because others have newer metadata. */
export const olderThanOthers = (
  other: string,
  known: { readonly epoch: number; readonly highWatermark: Offset; readonly voters: readonly BrokerId[] },
  own: { readonly epoch: number; readonly logEndOffset: Offset },
): string =>
  `the metadata on this disk is older than the cluster's: this disk has epoch ${own.epoch}, offsets below ${own.logEndOffset} and no other voter; node ${other} has epoch ${known.epoch}, offsets below ${known.highWatermark} and the voters ${known.voters.join()}. The disk was probably replaced by an older copy: start this node with its newest disk, or delete its data so that it joins the others, or ${restore}`

export const secondProcess = ({ id, directoryId }: ReplicaKey): string =>
  `two processes run as node ${id}, with copies of one disk (directory ${directoryId}): stop one of them, and give it an empty log.dirs and a different node.id`

/** Pause before the same message is logged again. */
export const repeatMs = 60_000
/** Number of different messages that are remembered. */
const remembered = 100

export class Troubles {
  readonly #loggedMs = new Map<string, number>()

  constructor(private readonly log: Logger) {}

  say(text: string, nowMs: number, fields?: Readonly<Record<string, unknown>>): void {
    if (nowMs - (this.#loggedMs.get(text) ?? Number.NEGATIVE_INFINITY) < repeatMs) return
    if (this.#loggedMs.size >= remembered) this.#loggedMs.clear()
    this.#loggedMs.set(text, nowMs)
    this.log.log("error", text, fields)
  }
}
