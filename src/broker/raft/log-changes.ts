/**
 * Appends to and truncates the metadata log as the quorum's rules decide, and reports each change to the rules and to
 * the log's owner.
 *
 * A record that names the voters takes effect as soon as it is in the log, committed or not.
 */
import type { Offset } from "../../core/base/ids.js"
import { MalformedError } from "../../core/base/reader.js"
import type { Env } from "../../core/env/env.js"
import type { RaftCore } from "./core.js"
import type { Effects } from "./effects.js"
import { knowsOthers, type MetadataLogEvents, type MetadataLogOptions } from "./metadata-log-options.js"
import type { AppendedRecords, RaftLog } from "./raft-log.js"
import type { OutgoingFetch } from "./requests.js"
import type { Troubles } from "./troubles.js"
import {
  firstVoterRecords,
  kraftVersionControlRecord,
  leaderChangeControlRecord,
  votersControlRecord,
} from "./voter-history.js"
import { noVoters, type ReplicaKey, VoterSet } from "./voter-set.js"

export interface LogChangesParts {
  readonly env: Env
  readonly core: RaftCore
  readonly log: RaftLog
  readonly options: MetadataLogOptions
  readonly troubles: Troubles
  readonly events: () => MetadataLogEvents
  /** Carries out what the core decides. */
  readonly perform: () => void
  /** The voters in the settings count from now on: saves them with the vote. */
  readonly onVotersOfSettings: () => void
  readonly onFailed: (error: unknown) => void
}

/**
 * The voters that count on this node. `isNewcomer`: the disk does not have the metadata yet, so the voters in the
 * settings do not count. A node without the controller role never votes, even if the log names it.
 */
export function countedVoters(log: RaftLog, options: MetadataLogOptions, isNewcomer: boolean): VoterSet {
  const { voters, kraftVersion } = log.history.latest
  if (isNewcomer && kraftVersion === 0) return noVoters
  return options.isController || !voters.has(selfOf(options)) ? voters : noVoters
}

export const selfOf = ({ nodeId, directoryId }: MetadataLogOptions): ReplicaKey => ({ id: nodeId, directoryId })

export class LogChanges {
  constructor(
    private readonly parts: LogChangesParts,
    private isNewcomer: boolean,
  ) {}

  get #nowMs(): number {
    return this.parts.env.clock.monotonicMs()
  }

  /** Passes the newest voters in the log to the core. */
  updateVoters(): void {
    const { core, log, options } = this.parts
    core.onVoters(countedVoters(log, options, this.isNewcomer), log.history.latest.kraftVersion > 0, this.#nowMs)
  }

  /**
   * A committed record of the current leader's epoch proves that this node has everything that was committed before. If
   * these records name no voters, those in the settings count from now on.
   */
  onCommitted(highWatermark: Offset): void {
    const { core, log, onVotersOfSettings } = this.parts
    if (!this.isNewcomer || !log.hasRecordOf(core.epoch, highWatermark)) return
    this.isNewcomer = false
    this.updateVoters()
    onVotersOfSettings()
  }

  /** Appends the first record of this leader's epoch. Returns why this is not possible, or undefined. */
  beginLeadership({ epoch, grantingVoters }: NonNullable<Effects["appendLeaderChange"]>): string | undefined {
    const { env, core, log, options } = this.parts
    const { voters, kraftVersion, offset } = log.history.latest
    const records = [leaderChangeControlRecord(options.nodeId, voters.ids, grantingVoters)]
    // The log must name the first voters, which only this node knows. Others can join a single voter once the log has
    // its directory id.
    const isGrowing = kraftVersion === 0 && voters.isOnly(selfOf(options)) && knowsOthers(options)
    if ((kraftVersion > 0 && offset === -1) || isGrowing) records.push(...firstVoterRecords(this.#withAddress(voters)))
    const appended = log.appendAsLeader(records, { isControl: true, epoch, nowMs: env.clock.wallMs() })
    core.onLeaderChangeAppended(appended?.baseOffset, this.#nowMs)
    if (appended === undefined)
      return log.log.offlineReason ?? "the metadata log accepts no records: check whether its disk is full"
    if (records.length > 1) this.updateVoters()
    this.parts.events().onAppended([], appended.baseOffset, appended.nextOffset, epoch)
    this.parts.events().onLeadership(epoch, core.silentLeader(this.#nowMs))
    return undefined
  }

  /** Adds this node's address to a single voter, which may have become one before its address was known. */
  #withAddress(voters: VoterSet): VoterSet {
    const { options } = this.parts
    const own = options.ownEndpoint()
    const voter = voters.get(options.nodeId)
    if (!voters.isOnly(selfOf(options)) || own === undefined || voter === undefined) return voters
    const { host, port } = own
    const endpoints = [{ name: options.listenerName, host, port }]
    return new VoterSet([{ ...voter, directoryId: options.directoryId, endpoints }])
  }

  /** Undefined: the log accepts no records now. */
  appendVoters(voters: VoterSet, kraftVersion: number | undefined): AppendedRecords | undefined {
    const { env, core, log, events, perform } = this.parts
    const { epoch } = core
    const records = [votersControlRecord(voters)]
    if (kraftVersion !== undefined) records.unshift(kraftVersionControlRecord(kraftVersion))
    const appended = log.appendAsLeader(records, { isControl: true, epoch, nowMs: env.clock.wallMs() })
    if (appended === undefined) return undefined
    this.updateVoters()
    events().onAppended([], appended.baseOffset, appended.nextOffset, epoch)
    perform()
    return appended
  }

  appendFetched(records: Buffer, { epoch, to }: OutgoingFetch): void {
    const { env, core, log, events, troubles } = this.parts
    let isUsable = true
    if (records.length > 0) {
      try {
        const batches = log.appendAsFollower(records, epoch, env.clock.wallMs())
        isUsable = batches !== undefined
        const { voters } = log.history.latest
        for (const { values, baseOffset, nextOffset, epoch: batchEpoch } of batches ?? [])
          events().onAppended(values, baseOffset, nextOffset, batchEpoch)
        if (voters !== core.voters) this.updateVoters()
      } catch (error) {
        if (!(error instanceof MalformedError)) throw error
        isUsable = false
        const fields = { leader: to, reason: error.message }
        troubles.say("the leader sent records that do not continue the metadata log", this.#nowMs, fields)
      }
    }
    core.onAppended(isUsable, this.#nowMs)
  }

  truncate(offset: Offset): void {
    const { env, core, log, events, perform, onFailed } = this.parts
    env.log.log("info", "the metadata log diverges from the leader's and is truncated", {
      from: log.logEndOffset,
      to: offset,
    })
    log.truncateTo(offset).then(() => {
      this.updateVoters()
      events().onTruncated(log.logEndOffset)
      core.onTruncated(this.#nowMs)
      perform()
    }, onFailed)
  }

  /** The records from `endOffset` on could not be written. */
  onAppendsLost(endOffset: Offset): void {
    const { core, log, events, perform } = this.parts
    if (log.forgetFrom(endOffset)) this.updateVoters()
    events().onTruncated(endOffset)
    core.onAppendsLost(this.#nowMs)
    perform()
  }
}
