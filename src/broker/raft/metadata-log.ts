/**
 * The metadata log of one node, replicated by the quorum: carries out what the quorum's rules (`core.ts`) decide.
 *
 * Messages that depend on a vote are sent only after the vote is on the disk. The owner gets appends, truncations and
 * commits in the order of the log. Record values are plain bytes here.
 */
import { invariant } from "../../core/base/assert.js"
import type { BrokerId, Offset, Uuid } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import type { PeerAddress } from "../../core/net/peer.js"
import type { Api, RequestOf, ResponseInputOf } from "../../core/protocol/message.js"
import { readDurableFile } from "../storage/files/checkpoint-files.js"
import type { LogDirectory } from "../storage/directory/log-directory.js"
import { type CommittedEnd, type CommittedPart, CommittedReader } from "./committed-reader.js"
import { RaftCore } from "./core.js"
import { CoreTimer } from "./core-timer.js"
import type { Effects } from "./effects.js"
import { type ElectionState, noElection } from "./election-state.js"
import { FetchWaiters } from "./fetch-waiters.js"
import { countedVoters, LogChanges, selfOf } from "./log-changes.js"
import { findSecondProcess, meetOthers } from "./meeting.js"
import {
  knowsOthers,
  type LeaderInfo,
  type MetadataLogEvents,
  type MetadataLogOptions,
  noEvents,
} from "./metadata-log-options.js"
import { ownVoters } from "./own-voters.js"
import { QuorumClient } from "./quorum-client.js"
import { AddressSearch } from "./address-search.js"
import { QuorumPeers } from "./quorum-peers.js"
import { QuorumServer } from "./quorum-server.js"
import { parseQuorumState, quorumStateFile } from "./quorum-state.js"
import { type AppendedBatch, type AppendedRecords, MetadataLogError, RaftLog } from "./raft-log.js"
import type { Outgoing } from "./requests.js"
import { SnapshotDownload } from "./snapshot-download.js"
import type { SnapshotId } from "./snapshot-file.js"
import { Troubles } from "./troubles.js"
import { VoteFile } from "./vote-file.js"
import { VoterChanges } from "./voter-changes.js"
import { VoterSet } from "./voter-set.js"
import type { Sender } from "./wire.js"

export type { LeaderInfo, MetadataLogEvents, MetadataLogOptions, MetadataLogTiming } from "./metadata-log-options.js"
export { type AppendedBatch, MetadataLogError } from "./raft-log.js"

/** How long a clean stop waits until the other voters know that this leader stops. */
const handoverMs = 1000
const handoverCheckMs = 5

export class MetadataLog {
  readonly #core: RaftCore
  readonly #timer: CoreTimer
  readonly #votes: VoteFile
  readonly #changes: LogChanges
  readonly #peers: QuorumPeers
  readonly #client: QuorumClient
  readonly #waiters: FetchWaiters
  readonly #download: SnapshotDownload
  readonly #reader: CommittedReader
  readonly #server: QuorumServer
  readonly #voterChanges: VoterChanges
  readonly #troubles: Troubles
  /** A new one for each start of the node. */
  readonly processId: Uuid
  #events: MetadataLogEvents = noEvents
  #isPerforming = false
  /** The last leader that was reported, as text. */
  #reportedLeader = ""
  #isSearchingCopy = false
  #isStopped = false
  #isFailed = false
  /** Completes `start` on a node that is its only voter. */
  #onlyVoterLeads: ((problem: string | undefined) => void) | undefined

  private constructor(
    private readonly env: Env,
    private readonly options: MetadataLogOptions,
    private readonly log: RaftLog,
    election: ElectionState,
    isNewcomer: boolean,
  ) {
    this.processId = env.random.uuid()
    this.#troubles = new Troubles(env.log)
    const { timing } = options
    const core = new RaftCore({
      self: selfOf(options),
      voters: countedVoters(log, options, isNewcomer),
      election,
      log,
      committedOffset: log.log.highWatermark,
      timing,
      randomInt: (below) => env.random.int(below),
    })
    this.#core = core
    const perform = () => this.#perform()
    const onFailed = (error: unknown) => this.#fail(error)
    const patienceMs = () => options.patienceMs?.() ?? 0
    const sender = () => this.#sender
    this.#timer = new CoreTimer(env, core, patienceMs, perform)
    this.#votes = new VoteFile(
      {
        env,
        core,
        log,
        perform,
        onDiskFull: () => this.#onlyVoterLeads?.("this node's vote cannot be saved: the disk is full"),
        onFailed,
      },
      election,
    )
    this.#changes = new LogChanges(
      {
        env,
        core,
        log,
        options,
        troubles: this.#troubles,
        events: () => this.#events,
        perform,
        onVotersOfSettings: () => this.#votes.saveAgain(),
        onFailed,
      },
      isNewcomer,
    )
    this.#peers = new QuorumPeers(
      options.connect,
      options.nodeId,
      options.listenerName,
      options.bootstrapServers,
      () => log.history.latest.voters,
      new AddressSearch({ ...options, env, processId: this.processId }),
      options.hasSeveralListeners,
    )
    this.#client = new QuorumClient({
      env,
      core,
      peers: this.#peers,
      timing,
      patienceMs,
      sender,
      learnLeader: (leader, at) => this.#learnLeader(leader, at),
      appendFetched: (records, request) => this.#changes.appendFetched(records, request),
      perform,
    })
    this.#waiters = new FetchWaiters(env.timers, () => [
      log.writtenOffset,
      core.highWatermark,
      core.epoch,
      core.leaderOnlyProblem(core.epoch),
    ])
    this.#download = new SnapshotDownload(env, log, core, {
      sender,
      fetchPeer: (leaderId, use) => this.#client.withFetchPeer(leaderId, use),
      timeoutMs: this.#client.fetchTimeoutMs,
      onInstalled: (values, id) => {
        this.#changes.updateVoters()
        this.#events.onSnapshot(values, id)
        perform()
      },
      onChange: perform,
      onFailed,
    })
    this.#reader = new CommittedReader({
      env,
      core,
      client: this.#client,
      peers: this.#peers,
      download: this.#download,
      troubles: this.#troubles,
      sender,
      learnLeader: (leader, at) => this.#learnLeader(leader, at),
      perform,
    })
    this.#voterChanges = new VoterChanges({
      env,
      core,
      history: log.history,
      options,
      append: (voters, newVersion) => this.#changes.appendVoters(voters, newVersion),
      ownEndpoint: options.ownEndpoint,
      resign: () => {
        core.resign(this.#nowMs)
        perform()
      },
    })
    this.#server = new QuorumServer({
      env,
      core,
      log,
      waiters: this.#waiters,
      options,
      voterChanges: this.#voterChanges,
      leaderAddress: () => this.leader.address,
      learn: (id, epoch, address) => this.#peers.learn(id, epoch, address),
      afterPersist: () => this.#votes.saved(),
      introduction: () => this.#introduction(),
      perform,
    })
  }

  /**
   * Opens the metadata log in a log directory, or creates it there.
   *
   * Errors: MetadataLogError (damage that an operator must resolve), DiskError.
   */
  static async open(env: Env, directory: LogDirectory, options: MetadataLogOptions): Promise<MetadataLog> {
    const log = await RaftLog.open(env, directory)
    const saved = await readDurableFile(env.disk, log.path, quorumStateFile)
    const quorumState =
      saved === undefined
        ? { election: noElection, currentVoters: undefined }
        : parseQuorumState(saved.toString("utf8"))
    if (quorumState === undefined) {
      throw new MetadataLogError(
        `${log.path}/${quorumStateFile} is damaged, so this node's vote is unknown. If this is the only controller, delete the file.`,
      )
    }
    const { nodeId, directoryId, isController, listenerName, voters } = options
    const decided = ownVoters({
      nodeId,
      isController,
      configured: voters.map(({ id }) => id),
      knowsOthers: knowsOthers(options),
      isLogEmpty: log.isEmpty,
      isFormatted: await log.isFormatted(),
      savedVoters: quorumState.currentVoters,
    })
    const itself = VoterSet.static([{ id: nodeId, host: "localhost", port: 0 }], listenerName)
    if (decided === "found") await log.found(itself.updated({ ...itself.get(nodeId)!, directoryId }))
    log.history.configure(decided === "itself" ? itself : VoterSet.static(voters, listenerName))
    return new MetadataLog(env, options, log, quorumState.election, decided === "none yet")
  }

  get epoch(): number {
    return this.#core.epoch
  }

  get isLeader(): boolean {
    return this.#core.isLeader
  }

  /**
   * How long the active controller has not received requests from a majority, which may have elected another leader. 0
   * on other nodes.
   */
  get majoritySilenceMs(): number {
    return this.#core.majoritySilenceMs(this.#nowMs)
  }

  get leader(): LeaderInfo {
    const { leaderId, epoch } = this.#core
    const address = leaderId === this.options.nodeId ? this.options.ownEndpoint() : this.#peers.addressOf(leaderId)
    return { leaderId, epoch, address: leaderId === -1 ? undefined : address }
  }

  #introduction() {
    const { nodeId, directoryId, clusterId } = this.options
    const { voters, offset } = this.log.history.latest
    return {
      nodeId,
      directoryId,
      processId: this.processId,
      clusterId,
      bootstrapServers: [],
      epoch: this.#core.epoch,
      highWatermark: this.log.log.highWatermark,
      voters: voters.ids,
      votersOffset: offset,
    }
  }

  /** The leader and the voters with their addresses, as far as this node knows them. */
  describe(): {
    readonly leaderId: BrokerId
    readonly epoch: number
    readonly voters: ({ readonly id: BrokerId } & PeerAddress)[]
  } {
    const { leaderId, epoch } = this.#core
    const voters = this.voters.ids.flatMap((id) => {
      const address = id === this.options.nodeId ? this.options.ownEndpoint() : this.#peers.addressOf(id)
      return address === undefined ? [] : [{ id, host: address.host, port: address.port }]
    })
    return { leaderId, epoch, voters }
  }

  /** The newest voters in the log, committed or not. */
  get voters(): VoterSet {
    return this.log.history.latest.voters
  }

  get kraftVersion(): number {
    return this.log.history.latest.kraftVersion
  }

  /**
   * Upgrades to kraft.version 1 on the active controller. Resolves when this is committed, or with the reason why it is
   * not possible.
   */
  upgradeVoters(): Promise<{ readonly errorCode: number; readonly errorMessage: string | null }> {
    return this.#voterChanges.upgrade()
  }

  /** Offset of the record that names the voters. -1: they come from the settings or from `kafka-storage format`. */
  get votersOffset(): Offset {
    return this.log.history.latest.offset
  }

  get logEndOffset(): Offset {
    return this.log.logEndOffset
  }

  get highWatermark(): Offset {
    return this.#core.highWatermark
  }

  get takesAppends(): boolean {
    return this.log.takesAppends
  }

  /** Other nodes can commit metadata that this one has no room for. */
  get isFull(): boolean {
    if (!this.log.isFull || this.#isStopped) return false
    const core = this.#core
    return !core.isLeader && !core.isBusy && !core.voters.isOnly(selfOf(this.options))
  }

  /** See `CommittedReader.read`. To be called only while `isFull` holds, because it uses the connection for fetches. */
  readCommitted(from: CommittedEnd): Promise<CommittedPart | undefined> {
    return this.#reader.read(from)
  }

  get logStartOffset(): Offset {
    return this.log.logStartOffset
  }

  /** The records that `kafka-storage format` wrote for a new cluster, or undefined. */
  bootstrapValues(directory: string): Promise<Buffer[] | undefined> {
    return this.log.bootstrapValues(directory)
  }

  /** The newest complete snapshot: the state after all records below its end offset. */
  latestSnapshot(): Promise<{ id: SnapshotId; values: Buffer[] } | undefined> {
    return this.log.readLatestSnapshot()
  }

  /**
   * All batches from `offset` on, in order; control batches have no values. To be called before `start`, when it is
   * still unknown which of them are committed.
   */
  batchesFrom(offset: Offset): AsyncGenerator<AppendedBatch> {
    return this.log.batchesFrom(offset)
  }

  /**
   * Joins the quorum. On a node that is the only voter, this resolves when the node leads, without requests and timers.
   * On other nodes it resolves at once.
   *
   * Errors: MetadataLogError if the only voter cannot lead.
   */
  async start(events: Partial<MetadataLogEvents>): Promise<void> {
    await this.log.finishReading()
    this.#events = { ...noEvents, ...events }
    this.log.log.listener = {
      onAdvance: () => {
        this.#core.onFlushed(this.#nowMs)
        this.#perform()
        this.#waiters.check()
      },
      onAppendsLost: (endOffset) => this.#changes.onAppendsLost(endOffset),
      onDamaged: () => {},
      // Nothing repairs this log, and a leader that cannot read it would keep other nodes from catching up.
      onUnreadable: (error) => this.log.unreadable(error),
      onOffline: (reason) => this.#onOffline(reason),
    }
    this.#changes.updateVoters()
    await this.#meetOthers()
    if (this.#isStopped) return
    this.#core.start(this.#nowMs)
    const leads =
      this.#core.role === "candidate"
        ? new Promise<string | undefined>((resolve) => (this.#onlyVoterLeads = resolve))
        : undefined
    this.#perform()
    const problem = await leads
    if (problem !== undefined) throw new MetadataLogError(problem)
  }

  /** Errors: MetadataLogError if this disk is a copy of one that the other nodes know. */
  async #meetOthers(): Promise<void> {
    const { env, options, processId, log } = this
    const { nodeId, listenerName } = options
    // Without these settings other nodes have no address of this node.
    const isAlone = options.voters.length === 0 && options.bootstrapServers.length === 0
    if (!options.isController || isAlone) return
    const recorded = this.voters.addressOf(nodeId, listenerName)
    const own = {
      epoch: Math.max(this.#core.epoch, log.lastEpoch),
      logEndOffset: log.logEndOffset,
      votersOffset: this.votersOffset,
    }
    const isOnlyVoter = this.#core.voters.isOnly(selfOf(options))
    const problem = await meetOthers({ ...options, env, processId }, recorded, isOnlyVoter ? own : undefined, (late) =>
      this.#onOffline(late),
    )
    if (problem !== undefined) throw new MetadataLogError(problem)
  }

  /** Appends one atomic batch. Returns undefined if this node may not append now. */
  append(values: readonly Buffer[], nowMs: number): AppendedRecords | undefined {
    if (!this.#core.isLeader) return undefined
    // The leader may resign then, which must not happen within a decision.
    if (!this.takesAppends) this.env.timers.soon(() => this.log.log.listener.onAdvance())
    return this.log.appendAsLeader(
      values.map((value) => ({ value })),
      { isControl: false, epoch: this.#core.epoch, nowMs },
    )
  }

  /** Handles a request of another node or of a tool. `version` is the request's version. */
  handle<A extends Api>(api: A, request: RequestOf<A>, version: number): Promise<ResponseInputOf<A>> {
    return this.#server.handle(api, request, version)
  }

  /** A leader lets another voter lead, if there is one. This node stays in the quorum. */
  handOver(): void {
    if (this.#isStopped || this.#core.role !== "leader" || this.#core.voters.size < 2) return
    this.#core.resign(this.#nowMs)
    this.#perform()
  }

  /**
   * Leaves the quorum. A leader first tells the other voters that it stops, and waits up to `handoverMs` for their
   * responses. The log stays readable until its directory closes it.
   */
  async resign(): Promise<void> {
    if (this.#isStopped) return
    if (this.#core.role === "leader" && this.#core.voters.size > 1) {
      this.handOver()
      const untilMs = this.#nowMs + handoverMs
      for (;;) {
        if ((this.#core.uninformedVoters ?? 0) === 0 || this.#nowMs >= untilMs) break
        await pause(this.env.timers, handoverCheckMs)
      }
    }
    this.stop()
  }

  /** Leaves the quorum at once: after a failed start, and after `resign`. */
  stop(): void {
    if (this.#isStopped) return
    this.#isStopped = true
    this.#core.halt()
    this.#perform()
    this.#timer.stop()
    this.#reader.stop()
    this.#peers.close()
    this.#waiters.wakeAll()
  }

  /** Bytes in the log since the last snapshot. */
  get bytesSinceSnapshot(): number {
    return this.log.bytesSinceSnapshot
  }

  /**
   * Writes a snapshot of the committed records below `id.endOffset`, and deletes older snapshots and the log before
   * them. A call during another one does nothing.
   *
   * Errors: DiskError; the log is unchanged then.
   */
  async snapshot(values: Iterable<Buffer>, id: SnapshotId): Promise<void> {
    invariant(id.endOffset <= this.#core.highWatermark, "a snapshot must have only committed records")
    if (this.#core.isBusy) return
    const { voters, leaderState } = this.#core
    const isAlone = voters.isOnly(selfOf(this.options)) && leaderState?.observers(voters, this.#nowMs).length === 0
    await this.log.snapshot(values, id, !isAlone)
  }

  /** Syncs the log. The directory closes it. */
  async flush(): Promise<boolean> {
    return this.log.flush()
  }

  get #nowMs(): number {
    return this.env.clock.monotonicMs()
  }

  get #sender(): Sender {
    const { options, processId } = this
    const { clusterId, listenerName } = options
    const own = options.ownEndpoint()
    return {
      clusterId,
      self: selfOf(options),
      processId,
      endpoints: own === undefined ? [] : [{ name: listenerName, ...own }],
    }
  }

  /**
   * Carries out the core's decisions until there are none left. Events that are reported meanwhile may cause new ones.
   */
  #perform(): void {
    if (this.#isPerforming) return
    this.#isPerforming = true
    try {
      for (let effects = this.#core.take(); effects !== undefined; effects = this.#core.take()) this.#do(effects)
      // The address of the leader can change within its epoch.
      if (!this.#isStopped && this.#reportedLeader !== "" && this.#core.leaderId !== -1) this.#reportLeader()
    } finally {
      this.#isPerforming = false
    }
    this.#timer.schedule()
    this.#waiters.check()
    if (this.isFull) this.#events.onFull?.()
  }

  #do(effects: Effects): void {
    const { persist, send, sendAfterPersist, appendLeaderChange, truncateTo, fetchSnapshot, highWatermark } = effects
    for (const trouble of effects.troubles) this.#troubles.say(trouble, this.#nowMs)
    if (effects.broken !== undefined) {
      this.#onOffline(effects.broken)
      return
    }
    if (persist !== undefined) this.#votes.save(persist)
    for (const request of send) this.#send(request)
    for (const request of sendAfterPersist) {
      this.#votes.afterSaved(() => {
        // The epoch may have changed during the write.
        if (request.epoch === this.#core.epoch) this.#send(request)
      })
    }
    if (effects.resigned) {
      this.#voterChanges.onResigned()
      this.#events.onResigned()
    }
    if (effects.leaderChanged) this.#reportLeader()
    if (truncateTo !== undefined) this.#changes.truncate(truncateTo)
    if (fetchSnapshot !== undefined) this.#download.begin(fetchSnapshot)
    if (appendLeaderChange !== undefined) this.#beginLeadership(appendLeaderChange)
    if (highWatermark !== undefined) {
      // A new leader may not know the newest high watermark yet.
      this.log.log.updateHighWatermark(Math.max(highWatermark, this.log.log.highWatermark))
      this.#changes.onCommitted(highWatermark)
      this.#voterChanges.onCommitted(highWatermark)
      this.#events.onCommitted(highWatermark)
    }
  }

  #send(request: Outgoing): void {
    if (!this.#isStopped) this.#client.send(request)
  }

  /**
   * If others report this node as the leader and it does not lead, a process with a copy of its disk may run at that
   * address. If the address is this node's own, they have not noticed its restart yet.
   */
  #learnLeader({ leaderId, epoch }: { readonly leaderId: BrokerId; readonly epoch: number }, at?: PeerAddress): void {
    this.#peers.learn(leaderId, epoch, at)
    const { env, options, processId } = this
    if (leaderId !== options.nodeId || at === undefined || this.#core.isLeader || this.#isSearchingCopy) return
    this.#isSearchingCopy = true
    void findSecondProcess({ ...options, env, processId }, [at]).then((problem) => {
      this.#isSearchingCopy = false
      if (problem !== undefined && !this.#isStopped) this.#onOffline(problem)
    })
  }

  #beginLeadership(change: NonNullable<Effects["appendLeaderChange"]>): void {
    const settle = this.#onlyVoterLeads
    this.#onlyVoterLeads = undefined
    const problem = this.#changes.beginLeadership(change)
    settle?.(problem)
  }

  #reportLeader(): void {
    const { leader } = this
    const text = `${leader.leaderId} ${leader.epoch} ${leader.address?.host}:${leader.address?.port}`
    if (text === this.#reportedLeader) return
    this.#reportedLeader = text
    const { leaderId, epoch } = leader
    const { role } = this.#core
    if (leaderId < 0) this.env.log.log("info", "the metadata quorum has no known leader", { epoch, role })
    else this.env.log.log("info", "new leader of the metadata quorum", { leaderId, epoch, role })
    this.#events.onLeaderChanged(leader)
  }

  #fail(error: unknown): void {
    this.#onOffline(error instanceof Error ? error.message : String(error))
  }

  #onOffline(reason: string): void {
    if (this.#isFailed) return
    this.#isFailed = true
    this.#votes.stop()
    this.stop()
    this.#onlyVoterLeads?.(reason)
    this.#events.onFailed(reason)
  }
}
